package dnsproxy

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/internal/wanaddr"
)

// The expected records are those of Consul 1.21.4 with translate_wan_addrs, for a service of another datacenter.
func TestWAN_RecordsAreConsuls(t *testing.T) {
	const (
		lan, wan, wan4, wan6 = "10.0.0.1", "192.0.2.1", "192.0.2.4", "2001:db8::1"
		target6              = " 20010db8000000000000000000000001.addr.dc1.consul. " + wan6
	)
	type tagged = map[string]string
	for name, c := range map[string]struct {
		node, service         tagged
		address, a, aaaa, srv string
	}{
		"node":               {node: tagged{"wan": wan}, a: wan, srv: "80 c0000201.addr.dc1.consul. " + wan},
		"node with a family": {node: tagged{"wan": wan, "wan_ipv4": wan4}, a: wan4, srv: "80 c0000204.addr.dc1.consul. " + wan4},
		"dual-stack node":    {node: tagged{"wan": wan, "wan_ipv6": wan6}, a: wan, aaaa: wan6, srv: "80" + target6},
		"default IPv4 tags":  {node: tagged{"wan": lan, "wan_ipv4": lan, "wan_ipv6": wan6}, a: lan, aaaa: wan6, srv: "80" + target6},
		"dual-stack service": {address: lan, service: tagged{"wan": wan, "wan_ipv6": wan6}, a: wan, aaaa: wan6, srv: "81" + target6},
		"a family from each": {node: tagged{"wan": wan}, service: tagged{"wan_ipv6": wan6}, a: wan, aaaa: wan6, srv: "80" + target6},
		"public address":     {address: wan4, service: tagged{"wan_ipv6": wan6}, a: wan4, aaaa: wan6, srv: "80" + target6},
	} {
		t.Run(name, func(t *testing.T) {
			cat := newCatalog()
			cat.node("far", lan).TaggedAddresses = c.node
			cat.add("far", "web", c.address, 80, func(e *berth.HealthEntry) {
				e.Service.TaggedAddresses = map[string]berth.ServiceAddress{}
				for tag, address := range c.service {
					e.Service.TaggedAddresses[tag] = berth.ServiceAddress{Address: address, Port: 81}
				}
				*e = *wanaddr.DNS.Entry(e)
			})
			s := start(t, cat, func(*Config) {})
			for qtype, want := range map[string]string{"A": c.a, "AAAA": c.aaaa, "SRV": "1 1 " + c.srv} {
				var got []string
				response := ask(t, s, "web.service.consul", qtype)
				for _, rr := range append(response.Answer, response.Extra...) {
					got = append(got, strings.TrimPrefix(rr.String(), rr.Header().String()))
				}
				testutil.Equal(t, strings.Join(got, " "), want)
			}
		})
	}
}
