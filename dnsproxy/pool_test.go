package dnsproxy

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"berth"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// randomEntry is instance i. Its address, port and node are often those of others. The rare
// properties decide about the whole answer, and come and go.
func randomEntry(r *rand.Rand, i int, weight int) *berth.HealthEntry {
	rare := func() bool { return r.IntN(100) == 0 }
	node := &berth.Node{Name: fmt.Sprint("n", i/20), Address: fmt.Sprint("10.0.0.", i/20)}
	s := &berth.ServiceInstance{
		Node: node.Name, ID: fmt.Sprintf("i%03d", i), Name: "big", Port: 80 + r.IntN(2),
		Weights:         &berth.Weights{Passing: weight * r.IntN(3), Warning: weight},
		TaggedAddresses: map[string]berth.ServiceAddress{},
		Tags:            []string{[]string{"a", "b"}[r.IntN(2)]},
		Address:         []string{"", fmt.Sprint("10.1.0.", r.IntN(40)), fmt.Sprint("fd00::", r.IntN(40))}[r.IntN(3)],
	}
	if rare() {
		s.Weights.Passing = 65535
	}
	if rare() {
		s.Address = "db.example"
	}
	if rare() {
		s.Meta = map[string]string{berth.MetaDNSTTL: fmt.Sprint(1+r.IntN(3), "s")}
	}
	if r.IntN(4) == 0 {
		s.TaggedAddresses[berth.NetworkTag("other")] = berth.ServiceAddress{Address: s.Address, Port: 80}
	}
	if rare() {
		s.TaggedAddresses = map[string]berth.ServiceAddress{berth.NetworkTag("mine"): {Address: "172.18.0.2", Port: 80}}
	}
	status := []string{berth.StatusPassing, berth.StatusWarning, berth.StatusCritical}[r.IntN(3)]
	return &berth.HealthEntry{Node: node, Service: s, Checks: []*berth.Check{{Status: status}}}
}

// describe has all that a client can notice of an answer.
func describe(a *response.Response) []string {
	lines := []string{fmt.Sprint(a.Rcode, a.Partial, a.Limit, a.Heaviest, a.SOA)}
	for i := range a.Count() {
		r := a.Record(i)
		lines = append(lines, string(slices.Concat(r.Body, slices.Concat(r.Extra...), []byte{byte(r.Weight >> 8), byte(r.Weight)})))
	}
	slices.Sort(lines)
	return lines
}

func TestPool_SameAnswersAsWithoutIt(t *testing.T) {
	testutil.Long(t)
	set := newHandler(t, newCatalog(), "big.", dns.TypeA, false).s.zones.set.Load()
	for seed := range 16 {
		r := rand.New(rand.NewPCG(uint64(seed), 0))
		b := &build{set: set, zone: set.domain, dc: "dc1", at: -1, asker: berth.Asker{Node: "n0", Networks: "mine"}}
		b.qtype = []uint16{dns.TypeA, dns.TypeAAAA, dns.TypeSRV, dns.TypeANY}[seed%4]
		tag, weight := []string{"", "a"}[seed/4%2], seed/8
		slots := make([]*berth.HealthEntry, 80)
		var p pool
		var last *response.Response
		var lastLines []string
		compared := 0
		for range 200 {
			for range 1 + r.IntN(4) {
				i := r.IntN(len(slots))
				if slots[i] = nil; r.IntN(5) > 0 {
					slots[i] = randomEntry(r, i, weight)
				}
			}
			entries := slices.DeleteFunc(slices.Clone(slots), func(e *berth.HealthEntry) bool { return e == nil })
			p.update(b, entries, tag, 0)
			if last != nil && !slices.Equal(describe(last), lastLines) {
				t.Fatalf("seed %d: an update has changed an earlier answer", seed)
			}
			if last = p.answer(b); last == nil {
				continue
			}
			lastLines = describe(last)
			want := describe(b.service(entries, tag, b.serviceTTL("big", entries)).Response())
			if compared++; !slices.Equal(lastLines, want) {
				t.Fatalf("seed %d:\n got %q\nwant %q", seed, lastLines, want)
			}
		}
		if compared < 20 {
			t.Errorf("seed %d: the pool has answered only %d times", seed, compared)
		}
	}
}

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
	const n, heavy, queries = maxInstances + 1000, 1000, 4000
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

func TestPools_Bounded(t *testing.T) {
	var ps pools
	now := time.Now()
	entries := make([]*berth.HealthEntry, maxPooled/4)
	for qtype := range uint16(10) {
		ps.put(poolKey{qtype: qtype}, keptPool{&pool{entries: entries}, now}, now)
	}
	testutil.Equal(t, len(ps.m), 4)
	later := now.Add(response.MaxAge)
	ps.put(poolKey{}, keptPool{&pool{entries: entries[:1]}, later}, later)
	testutil.Equal(t, ps.size, 1)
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
