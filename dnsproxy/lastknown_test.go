package dnsproxy

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing"

	"berth"
	"berth/dnsproxy/internal/resolve"
	"berth/internal/testkit/testutil"
)

func TestLastKnown_FollowsTheBridges(t *testing.T) {
	for _, replicas := range []int{1, resolve.PoolFrom} {
		t.Run(fmt.Sprint(replicas), func(t *testing.T) { lastKnownFollowsTheBridges(t, replicas) })
	}
}

func lastKnownFollowsTheBridges(t *testing.T, replicas int) {
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.node("n2", "10.0.0.2")
	add := func(node, address string) *berth.HealthEntry {
		return c.add(node, "web", address, 80, func(e *berth.HealthEntry) {
			e.Service.ID = address
			e.Service.Meta = map[string]string{berth.MetaSource: berth.SourceDocker}
			e.Service.TaggedAddresses = map[string]berth.ServiceAddress{berth.NetworkTag(node): {Address: address}}
		})
	}
	local := *add("n1", "172.18.0.2")
	for i := range replicas {
		add("n2", fmt.Sprint("172.30.0.", i+2))
	}
	bridge := func(id, subnet string) berth.Bridge {
		prefix := netip.MustParsePrefix(subnet)
		return berth.Bridge{ID: id, Name: id, Subnet: prefix, Range: prefix}
	}
	var bridges atomic.Pointer[berth.Bridges]
	s := start(t, c, func(cfg *Config) { cfg.Bridges, cfg.Zone.EmptyService = bridges.Load, EmptyLastKnown })
	wantRecords := func(want int, list ...berth.Bridge) {
		t.Helper()
		bridges.Store(&berth.Bridges{List: list})
		for _, qtype := range []string{"A", "SRV", "A", "SRV"} {
			testutil.Equal(t, len(ask(t, s, "web.service.consul", qtype, "tcp").Answer), want)
		}
	}
	own := bridge("n1", "172.18.0.0/16")
	wantRecords(replicas+1, own, bridge("blog", "172.19.0.0/16"))

	local.Checks = []*berth.Check{{Status: berth.StatusCritical}}
	c.mu.Lock()
	c.services["web"] = []*berth.HealthEntry{&local}
	c.mu.Unlock()
	s.CatalogChanged([]berth.Change{{Service: "web"}})
	wantRecords(replicas+1, own)
	wantRecords(replicas+1, own, bridge("unrelated", "172.20.0.0/16"))
	wantRecords(1, own, bridge("overlapping", "172.30.0.0/16"))
	wantRecords(1)
	testutil.Equal(t, addressesFor(t, s, "127.0.0.1", "web.service.consul"), "172.18.0.2")
	wantRecords(0, bridge("successor", "172.18.0.0/16"))
	testutil.Equal(t, addressesFor(t, s, "127.0.0.1", "web.service.consul"), "NXDOMAIN")
}
