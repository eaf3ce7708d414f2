package serviceurl

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestExplain_NetworksWithoutIPv6(t *testing.T) {
	six := func(s *berth.ServiceInstance) { s.Address = "fd00::2" }
	dual := func(s *berth.ServiceInstance) {
		six(s)
		s.TaggedAddresses["lan_ipv4"] = berth.ServiceAddress{Address: "10.0.0.2", Port: 8080}
	}
	for name, c := range map[string]struct {
		instance *entry
		want     string
	}{
		"IPv4":         {published(2, 1, 8080), ""},
		"both":         {with(published(2, 1, 8080), dual), ""},
		"another host": {with(published(2, 1, 8080), six), "bridge and net1"},
		"this host":    {with(published(1, 1, 8080), six), "bridge"}, // its neighbours get its own address
	} {
		t.Run(name, func(t *testing.T) {
			in := input(c.instance)
			for _, b := range [][2]string{{"bridge", "172.17.0.0/16"}, {"net1", "172.18.0.0/16"}, {"dual", "172.19.0.0/16"}, {"dual", "fd01::/64"}} {
				in.Bridges = append(in.Bridges, berth.Bridge{ID: b[0], Name: b[0], Subnet: netip.MustParsePrefix(b[1])})
			}
			clients := Explain(in).Clients
			_, got, _ := strings.Cut(fmt.Sprint(clients), "no IPv6: ")
			got, _, _ = strings.Cut(got, ".")
			testutil.Equal(t, got, c.want)
			testutil.Equal(t, len(clients[len(clients)-1].Warnings), 0)
		})
	}
}
