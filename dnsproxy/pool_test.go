package dnsproxy

import (
	"fmt"
	"slices"
	"testing"

	"berth"
	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// largeService has n instances with addresses of their own.
func largeService(n int, opts ...func(*berth.HealthEntry)) *catalog {
	c := newCatalog()
	node := c.node("n", "10.0.0.1")
	for i := range n {
		e := &berth.HealthEntry{Node: node, Service: &berth.ServiceInstance{
			Node: "n", ID: fmt.Sprintf("i%06d", i), Name: "big", Port: 80, Tags: []string{"a"},
			Address: fmt.Sprintf("10.1.%d.%d", i>>8, i&255),
		}}
		for _, o := range opts {
			o(e)
		}
		c.services["big"] = append(c.services["big"], e)
	}
	return c
}

// setStatus replaces instance i of largeService.
func (h *handler) setStatus(c *catalog, i int, st string) {
	entries := slices.Clone(c.services["big"])
	entries[i] = &berth.HealthEntry{Node: entries[i].Node, Service: entries[i].Service}
	status(st)(entries[i])
	c.services["big"] = entries
	h.s.CatalogChanged([]berth.Change{{Service: "big"}})
}

func TestPool_ChangeCostsOnlyTheChange(t *testing.T) {
	testutil.Long(t)
	for name, typ := range map[string]uint16{
		"big.service.consul.": dns.TypeA, "a.big.service.consul.": dns.TypeA, "_big._tcp.service.consul.": dns.TypeSRV,
		"shop.example.lan.": dns.TypeA,
	} {
		c := largeService(500, func(e *berth.HealthEntry) {
			e.Service.Meta = map[string]string{berth.MetaNames: "shop.example.lan."}
		})
		h := newHandler(t, c, name, typ, false)
		h.s.CatalogChanged([]berth.Change{{All: true}})
		h.q.TCP, h.out = true, make([]byte, 0, dns.MaxMsgSize)
		h.once()
		down := 0
		allocs := testing.AllocsPerRun(10, func() {
			h.setStatus(c, down*40, berth.StatusCritical)
			if down++; int(wire.Get16(h.once(), 6)) != 500-down {
				t.Fatalf("%s: %d records after %d instances have failed", name, wire.Get16(h.once(), 6), down)
			}
		})
		if allocs > 100 {
			t.Errorf("%s: %.0f allocations for a change of one instance in 500", name, allocs)
		}
	}
}

func TestPool_DrawsFromAllInstancesByWeight(t *testing.T) {
	testutil.Long(t)
	const n, heavy, queries = resolve.MaxInstances + 1000, 1000, 4000
	c := largeService(n)
	for _, e := range c.services["big"][n-heavy:] {
		weights(8, 1)(e)
	}
	h := newHandler(t, c, "big.service.consul.", dns.TypeA, false)
	heavyFirst := 0
	for range queries {
		reply := h.once()
		first := reply[len(h.raw)+12:]
		if int(first[2])<<8|int(first[3]) >= n-heavy {
			heavyFirst++
		}
	}
	want := queries * 8 * heavy / (8*heavy + n - heavy)
	if heavyFirst < want-200 || heavyFirst > want+200 { // six standard deviations
		t.Errorf("the last instances came first %d times, want about %d", heavyFirst, want)
	}
}

func BenchmarkChangeOfLargeService(b *testing.B) {
	for _, n := range []int{500, 5000} {
		for _, typ := range []uint16{dns.TypeA, dns.TypeSRV} {
			b.Run(fmt.Sprint(n, dns.Type(typ)), func(b *testing.B) {
				c := largeService(n)
				h := newHandler(b, c, "big.service.consul.", typ, true)
				for i := 0; b.Loop(); i++ {
					h.setStatus(c, i%n, berth.StatusWarning)
					h.once()
				}
			})
		}
	}
}
