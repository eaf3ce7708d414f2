package serviceurl

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"berth/internal/choice"

	"berth"
)

// test/browser runs the usual snippets. These are the cases that it has no host for.
func TestExplain_Snippets(t *testing.T) {
	udp := with(published(1, 1, 32768), func(s *berth.ServiceInstance) { s.Meta[berth.MetaProto] = "udp" })
	ipv6 := with(published(1, 1, 32768), func(s *berth.ServiceInstance) { s.Address = "fd00::1" })
	oddImage := with(at(1, "a", 80), func(s *berth.ServiceInstance) { s.Meta[berth.MetaImage] = "${HOME}" })
	for _, c := range []struct {
		instance     *entry
		want, absent string
	}{
		{published(1, 1, 8080), "curl http://web.service.consul:8080\n", "-p 53"},
		{checked(published(1, 1, 8080), "c", berth.StatusCritical, ""), "No instance is healthy", "curl "},
		{internal(1, 1), `default: {name: "shop", external: true}`, "ports:"},
		{internal(2, 1), "add the network", "networks:"},
		{at(1, "own-id", 81), "listens on port 81", "SERVICE_8080"},
		{at(1, "portless", 0), "dig ", "curl "},
		{published(1, 1, 8080), `ports: ["${PRIVATE_IP:?}:8080:8080"]`, "expose"},
		{udp, `ports: ["${PRIVATE_IP:?}::8080/udp"]`, "CHECK_TCP"},
		{ipv6, "curl 'http://[fd00::1]:32768'", "ipv6=off"},
		{oddImage, "your-image", "HOME"},
	} {
		in := input(c.instance)
		in.Agent = &Agent{
			DNS: netip.MustParseAddrPort("127.0.0.1:53"), Resolver: true,
			Bridges: &berth.Bridges{List: []berth.Bridge{{ID: "net1", Name: "shop"}}},
		}
		all := ""
		for _, snippet := range Explain(in).Snippets {
			all += snippet.Text + "\n" + snippet.Note + "\n"
		}
		if !strings.Contains(all, c.want) || strings.Contains(all, c.absent) {
			t.Errorf("want %q and no %q in:\n%s", c.want, c.absent, all)
		}
	}
}

func TestExplain_TraefikDoesNotFailOver(t *testing.T) {
	in := input()
	in.Standbys = []choice.Standby{{Datacenter: "dc2", Reachable: true, Entries: []*entry{published(2, 1, 8080)}}}
	in.Agent = &Agent{HTTP: netip.MustParseAddrPort("127.0.0.1:8500")}
	snippets := Explain(in).Snippets
	warns := func(s Snippet) bool { return s.Program == "Traefik" && strings.Contains(s.Note, "not fail over") }
	if !slices.ContainsFunc(snippets, warns) {
		t.Errorf("no warning in %+v", snippets)
	}
}
