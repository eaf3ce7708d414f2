package dnsproxy

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/dnsproxy/internal/failoverdc"
	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/choice"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// randomInstance has an address and a port of its own. What decides about a whole response is so rare that it comes and
// goes in a service of any size.
func randomInstance(r *rand.Rand, dc string, i, size int) *berth.HealthEntry {
	node := &berth.Node{Name: fmt.Sprint("n", 1+3*i/size)}
	e := &berth.HealthEntry{Node: node, Service: &berth.ServiceInstance{
		Node: node.Name, ID: fmt.Sprintf("i%03d", i), Name: "web", Port: 100*int(dc[2]) + i,
		Address: fmt.Sprintf([]string{"10.%c.1.%d", "fd00::%c:%d"}[r.IntN(2)], dc[2], i+1),
	}}
	options(weights(r.IntN(3), 1), tags([]string{"a", "b"}[r.IntN(2)]))(e)
	for _, rare := range []func(*berth.HealthEntry){
		withMeta(berth.MetaDNSPrefer, "host"), withMeta(berth.MetaDNSLimit, fmt.Sprint(r.IntN(3))),
	} {
		if r.IntN(size) == 0 {
			rare(e)
		}
	}
	if r.IntN(3) == 0 {
		asBackup(e)
	}
	switch n := r.IntN(size); {
	case n == 3:
		failing("http", berth.OutputTimedOut, 0)(e)
	case n > 3:
		isDown(e)
	}
	return e
}

func tagged(e *berth.HealthEntry, tag string) bool {
	return tag == "" || slices.Contains(e.Service.Tags, tag)
}

// serves reports whether DNS may return an instance with the tag.
func serves(rules choice.Rules, entries []*berth.HealthEntry, tag string) bool {
	policy := choice.PolicyOf(entries...)
	return slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool { return tagged(e, tag) && policy.Allows(rules.Health(e)) })
}

// chosenFor asks package choice alone. It returns addresses, or for SRV ports, and counts the verdicts.
func chosenFor(s choice.Situation, tag, typ string, seen map[choice.Verdict]int) (data []string, limit int) {
	entries, rules, node := s.Entries, s.Rules, "n1"
	if site := s.Site(); site != nil && (tag == "" || !serves(rules, entries, tag) || serves(rules.Remote(), site.Entries, tag)) {
		entries, rules, node = site.Entries, rules.Remote(), ""
	}
	policy := choice.PolicyOf(entries...)
	entries = slices.DeleteFunc(slices.Clone(entries), func(e *berth.HealthEntry) bool { return !tagged(e, tag) })
	var list []choice.Candidate
	for _, e := range entries {
		c := choice.NewCandidate(e, rules.Health(e), node, berth.Way{})
		c.Address = typ != "SRV" && netip.MustParseAddr(e.Service.Address).Is4() == (typ == "A")
		c.Suspect = rules.Suspect.Has(e.Node.Name)
		list = append(list, c)
	}
	for i, verdict := range choice.Choose(list, policy) {
		switch seen[verdict]++; {
		case verdict == choice.Chosen && typ == "SRV":
			data = append(data, fmt.Sprint(entries[i].Service.Port))
		case verdict == choice.Chosen && list[i].Address:
			data, limit = append(data, entries[i].Service.Address), policy.Limit
		}
	}
	return data, min(cmp.Or(limit, len(data)), len(data))
}

func (s *sites) compare(situation choice.Situation, seen map[choice.Verdict]int) error {
	for name, tag := range map[string]string{webName: "", "web": "", "a." + webName: "a"} {
		for _, typ := range []string{"A", "AAAA", "SRV"} {
			want, count := chosenFor(situation, tag, typ, seen)
			got := s.records(name, typ)
			for i := range got {
				if typ == "SRV" {
					got[i] = strings.Fields(got[i])[2]
				}
			}
			common := slices.DeleteFunc(slices.Clone(want), func(x string) bool { return !slices.Contains(got, x) })
			if len(got) != count || len(common) != count {
				return fmt.Errorf("%s %s: got %v, want %d of %v", name, typ, got, count, want)
			}
		}
	}
	return nil
}

func TestChoice_CachedAndPooledResponsesAgreeWithIt(t *testing.T) {
	testutil.Long(t)
	seen, failedOver, pooled, cached := map[choice.Verdict]int{}, 0, 0, 0
	for seed := range 8 {
		synctest.Test(t, func(t *testing.T) {
			r, size := rand.New(rand.NewPCG(uint64(seed), 0)), []int{6, resolve.PoolFrom + 2}[seed%2]
			now := choice.Situation{Rules: choice.Rules{Hold: 5 * time.Second}}
			s := newSites(t, holding(now.Rules.Hold))
			change := func(dc string) {
				entries := make([]*berth.HealthEntry, size)
				copy(entries, s.catalogs[dc].Service("web"))
				for i := range entries {
					if entries[i] == nil || r.IntN(4) == 0 {
						entries[i] = randomInstance(r, dc, i, size)
					}
				}
				s.replace(dc, entries)
			}
			for step := range 150 {
				switch r.IntN(8) {
				case 0:
					failed := []string{"n2", "n3"}[:r.IntN(3)]
					suspect := []string{"n3", "n2"}[:r.IntN(3)]
					s.SetHosts(failed, suspect)
					now.Rules.Failed, now.Rules.Suspect = choice.NewHosts(failed), choice.NewHosts(suspect)
				case 1:
					s.failOver([]map[string][]string{nil, {"web": {"dc2"}}}[r.IntN(2)])
				case 2:
					change("dc2")
					time.Sleep(failoverdc.BusyPause + response.BriefAge) // simulated
					synctest.Wait()
				case 3: // the responses come from the cache
				default:
					change("dc1")
				}
				now.Rules.Now, now.Entries, now.Standbys = time.Now(), s.catalogs["dc1"].Service("web"), nil
				if s.failovers != nil {
					now.Standbys = []choice.Standby{{Entries: s.catalogs["dc2"].Service("web"), Reachable: true}}
				}
				if err := s.compare(now, seen); err != nil {
					t.Fatalf("seed %d, step %d: %v", seed, step, err)
				}
				if now.Site() != nil {
					failedOver++
				}
			}
			pooled += len(s.resolver.Resolve(s.resolver.Settings(), wire.NewQuery(packed("web.service.consul"), dns.TypeSRV)).Response().Pooled)
			cached += int(s.inProcess.zoneHits.Load())
		})
	}
	if len(seen) < 6 || failedOver == 0 || pooled == 0 || cached == 0 {
		t.Errorf("too few cases: verdicts %v, %d failed over, %d pooled records, %d cached", seen, failedOver, pooled, cached)
	}
}
