package resolve

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/dnsproxy/internal/response"
	"berth/internal/choice"

	"github.com/miekg/dns"
)

// pool has the records of a large service for one kind of query. After a change it looks only at
// the instances that differ, so a deploy of n instances costs n and not n².
type pool struct {
	entries  []*berth.HealthEntry  // as of the last update
	rules    choice.Rules          // likewise
	tagged   int                   // entries that have the tag, healthy or not
	ttls     counts[uint32]        // in the metadata of all entries
	policies counts[choice.Policy] // likewise
	classes  counts[class]         // of the healthy entries with the tag

	ttl     uint32
	used    map[class]bool // whether a class is in the answer
	members map[recordKey]*member
	placed  []*member          // in the order of recs
	recs    []*response.Record // a record never changes: answers share it
	weights counts[uint16]     // of recs
}

// class has what decides, with the classes of all other instances, whether an instance is used.
type class struct {
	choice.Candidate
	hostName bool
}

// member has the instances that share a record.
type member struct {
	entries []*berth.HealthEntry // by node and ID
	weight  int                  // their sum
	at      int                  // index in pool.recs; -1: the record cannot be packed
}

// counts is a multiset.
type counts[K comparable] map[K]int

func (c counts[K]) add(key K, n int) {
	if c[key] += n; c[key] == 0 {
		delete(c, key)
	}
}

// update brings the pool up to date with entries. ttl applies unless their metadata has one.
func (p *pool) update(b *build, entries []*berth.HealthEntry, tag string, ttl uint32) {
	gone, added := difference(p.entries, entries)
	rules := b.rules()
	rules.Hold, rules.Now = 0, time.Time{} // held instances change with time, so they are left to build.service
	if p.entries == nil || len(gone) > len(entries)/2 || rules != p.rules {
		*p = pool{rules: rules, ttls: counts[uint32]{}, policies: counts[choice.Policy]{}, classes: counts[class]{}}
		gone, added = nil, entries
	}
	p.entries = entries
	p.count(b, gone, tag, -1)
	p.count(b, added, tag, 1)
	if len(p.ttls) > 0 {
		ttl = slices.Min(slices.Collect(maps.Keys(p.ttls)))
	}
	used := p.usedClasses()
	if p.members == nil || ttl != p.ttl || contradicts(used, p.used) {
		p.members = make(map[recordKey]*member, p.tagged)
		p.ttl, p.placed, p.recs, p.weights = ttl, nil, nil, counts[uint16]{}
		gone, added = nil, entries
	}
	if len(gone)+len(added) > 0 {
		p.recs = slices.Clone(p.recs) // earlier answers are still being written
	}
	p.place(b, gone, tag, -1)
	p.used = used
	p.place(b, added, tag, 1)
}

// difference returns what turns before into after. A View keeps the entries that did not change,
// by node and ID. In another order the result is longer, but still right.
func difference(before, after []*berth.HealthEntry) (gone, added []*berth.HealthEntry) {
	for len(before) > 0 && len(after) > 0 {
		if before[0] == after[0] {
			before, after = before[1:], after[1:]
			continue
		}
		order := compareEntries(before[0], after[0])
		if order <= 0 {
			gone, before = append(gone, before[0]), before[1:]
		}
		if order >= 0 {
			added, after = append(added, after[0]), after[1:]
		}
	}
	return append(gone, before...), append(added, after...)
}

func compareEntries(a, b *berth.HealthEntry) int {
	if a.Service == nil || b.Service == nil {
		return 0
	}
	return cmp.Or(compareFold(a.Service.Node, b.Service.Node), compareFold(a.Service.ID, b.Service.ID))
}

func compareFold(a, b string) int { return strings.Compare(strings.ToLower(a), strings.ToLower(b)) }

// count adds entries to the totals with sign 1, and takes them out with -1.
func (p *pool) count(b *build, entries []*berth.HealthEntry, tag string, sign int) {
	for _, e := range entries {
		if ttl, ok := metaTTL(e); ok {
			p.ttls.add(ttl, sign)
		}
		p.policies.add(choice.PolicyOf(e), sign)
		if !hasTags(e, tag) {
			continue
		}
		p.tagged += sign
		if in, ok := b.candidate(e, p.rules); ok {
			p.classes.add(classOf(in), sign)
		}
	}
}

func classOf(in instance) class { return class{in.class, in.host != ""} }

func (p *pool) policy() (merged choice.Policy) {
	for policy := range p.policies {
		merged = merged.Merge(policy)
	}
	return merged
}

// usedClasses chooses among whole classes.
func (p *pool) usedClasses() map[class]bool {
	all := slices.Collect(maps.Keys(p.classes))
	candidates := make([]choice.Candidate, len(all))
	for i, c := range all {
		candidates[i] = c.Candidate
	}
	used := make(map[class]bool, len(all))
	for i, verdict := range choice.Choose(candidates, p.policy()) {
		used[all[i]] = verdict == choice.Chosen
	}
	return used
}

// contradicts reports whether a class that both have is used in only one.
func contradicts(a, b map[class]bool) bool {
	for c, used := range a {
		if other, ok := b[c]; ok && other != used {
			return true
		}
	}
	return false
}

// place adds entries to their records with sign 1, and takes them out with -1.
func (p *pool) place(b *build, entries []*berth.HealthEntry, tag string, sign int) {
	var room [2]recordKey
	for _, e := range entries {
		if !hasTags(e, tag) {
			continue
		}
		in, ok := b.candidate(e, p.rules)
		if !ok || in.host != "" || !p.used[classOf(in)] {
			continue
		}
		for _, key := range b.recordKeys(room[:0], in) {
			m := p.members[key]
			if m == nil {
				m = &member{at: -1}
				p.members[key] = m
			}
			m.change(e, in, sign)
			p.dropRecord(m)
			if len(m.entries) == 0 {
				delete(p.members, key)
			} else {
				p.addRecord(b, key, m)
			}
		}
	}
}

func (m *member) change(e *berth.HealthEntry, in instance, sign int) {
	m.weight += sign * int(in.weight)
	if sign > 0 {
		i, _ := slices.BinarySearchFunc(m.entries, e, compareEntries)
		m.entries = slices.Insert(m.entries, i, e)
	} else if i := slices.Index(m.entries, e); i >= 0 {
		m.entries = slices.Delete(m.entries, i, i+1)
	}
}

func (p *pool) addRecord(b *build, key recordKey, m *member) {
	var r response.Record
	if b.qtype == dns.TypeSRV {
		first, _ := b.instance(m.entries[0])
		var ok bool
		if r, ok = b.srvRecord(first, p.ttl); !ok {
			return
		}
	} else {
		r = response.Record{Body: response.AddressBody(cmp.Or(key.v4, key.v6), p.ttl), Weight: uint16(min(m.weight, 65535))}
	}
	m.at = len(p.recs)
	p.recs, p.placed = append(p.recs, &r), append(p.placed, m)
	p.weights.add(r.Weight, 1)
}

// dropRecord moves the last record into the gap: each response is shuffled anyway.
func (p *pool) dropRecord(m *member) {
	if m.at < 0 {
		return
	}
	p.weights.add(p.recs[m.at].Weight, -1)
	last := len(p.recs) - 1
	p.recs[m.at], p.placed[m.at] = p.recs[last], p.placed[last]
	p.placed[m.at].at = m.at
	p.recs, p.placed, m.at = p.recs[:last], p.placed[:last], -1
}

// answer is nil in the cases that are left to build.service: no healthy instance, and host names
// that have to be looked up.
func (p *pool) answer(b *build) *response.Response {
	var addresses, hostNames bool
	for c, used := range p.used {
		if used && c.Health == choice.Held { // the pool lacks those that are held for a time
			return nil
		}
		addresses = addresses || used && !c.hostName
		hostNames = hostNames || used && c.hostName
	}
	switch {
	case !addresses, hostNames && b.qtype == dns.TypeSRV:
		return nil
	case len(p.recs) == 0:
		return b.nodata()
	}
	a := b.answer()
	a.Pooled, a.UDPLimit = p.recs, b.set.Zone.UDPAnswerLimit
	if b.qtype != dns.TypeSRV {
		a.Partial, a.Limit = true, b.addressLimit(p.policy())
	}
	if len(p.weights) > 1 {
		a.Heaviest = slices.Max(slices.Collect(maps.Keys(p.weights)))
	}
	return a
}
