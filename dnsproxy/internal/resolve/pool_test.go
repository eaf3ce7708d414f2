package resolve

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"berth"
	"berth/dnsproxy/internal/response"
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
	set := NewSettings(testOptions())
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
