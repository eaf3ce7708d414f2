package resolve

import (
	"encoding/hex"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/choice"
	"berth/internal/wanaddr"

	"github.com/miekg/dns"
)

// MaxInstances is the most instances in an answer that is built without a pool: a registrator may have
// gone wrong.
const MaxInstances = 8192

// build is what the answer to one question depends on, except the records.
type build struct {
	set   *Settings
	qtype uint16
	zone  *domain // suffix that the client used
	at    int     // offset of the zone in the question's name; -1: not in it
	apex  int     // offset of the SOA's owner in the question's name
	dc    string
	asker berth.Asker
	scope hostScope

	chosen   bool      // a prepared query has picked the instances by health
	sorted   bool      // it has also put the nearest first
	brief    bool      // see response.Basis.Brief
	resolver *Resolver // for the addresses of host names in the cache; may be nil
	once     bool      // the answer has such addresses
}

// instance is a service instance as it can be answered.
type instance struct {
	node   string
	v4, v6 netip.Addr
	host   string // external host name instead of addresses
	own    bool   // the service has an address of its own
	way    berth.Way
	class  choice.Candidate
	port   uint16
	weight uint16
}

// choose returns the instances with all tags that this client gets. exists reports whether any instance has the tags.
func (b *build) choose(entries []*berth.HealthEntry, policy choice.Policy, tags ...string) (_ []instance, exists bool) {
	rules := b.rules()
	list, classes := make([]instance, 0, min(len(entries), PoolFrom)), make([]choice.Candidate, 0, 8)
	for _, e := range entries {
		if !hasTags(e, tags...) {
			continue
		}
		exists = true
		if in, ok := b.candidate(e, rules); ok {
			list, classes = append(list, in), append(classes, in.class)
		}
	}
	chosen := list[:0]
	for i, verdict := range choice.Choose(classes, policy) {
		if verdict == choice.Chosen && len(chosen) < MaxInstances {
			chosen = append(chosen, list[i])
		}
	}
	return chosen, exists
}

// hasTags reports whether e is complete and has all tags.
func hasTags(e *berth.HealthEntry, tags ...string) bool {
	lacks := func(tag string) bool { return !hasTag(e.Service.Tags, tag) }
	return e.Node != nil && e.Service != nil && !slices.ContainsFunc(tags, lacks)
}

// anyTagged reports whether an instance has the tag. A tag with dots may also be several tags.
func anyTagged(entries []*berth.HealthEntry, tag string) bool {
	return slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool {
		return hasTags(e, tag) || hasTags(e, strings.Split(tag, ".")...)
	})
}

// candidate is instance with its class; false also if it is too unhealthy to be chosen.
func (b *build) candidate(e *berth.HealthEntry, rules choice.Rules) (instance, bool) {
	health := rules.Health(e)
	if b.chosen { // by its own rules for checks
		health = rules.Health(&berth.HealthEntry{Node: e.Node})
	}
	if health == choice.Unhealthy {
		return instance{}, false
	}
	in, ok := b.instance(e)
	in.class = choice.NewCandidate(e, health, b.asker.Node, in.way)
	in.class.Suspect = rules.Suspect.Has(e.Node.Name)
	var room [2]recordKey
	in.class.Address = b.qtype != dns.TypeSRV && len(b.recordKeys(room[:0], in)) > 0
	return in, ok
}

func hasTag(tags []string, tag string) bool {
	if tag == "" {
		return true
	}
	return slices.ContainsFunc(tags, func(t string) bool { return strings.EqualFold(t, tag) })
}

// instance reads addresses, port and weight; false: the instance has no valid address.
func (b *build) instance(e *berth.HealthEntry) (instance, bool) {
	in := instance{node: e.Node.Name, own: e.Service.Address != "", way: b.asker.Way(e.Service, b.qtype == dns.TypeSRV)}
	var plain, t4, t6 string
	switch {
	case in.way.Address != e.Service.Address, b.qtype == dns.TypeSRV && e.Service.TaggedAddresses[wanaddr.SRVTag].Address != "":
		plain = in.way.Address
	case in.own:
		plain = e.Service.Address
		t4, t6 = e.Service.TaggedAddresses["lan_ipv4"].Address, e.Service.TaggedAddresses["lan_ipv6"].Address
	default:
		plain, t4, t6 = e.Node.Address, e.Node.TaggedAddresses["lan_ipv4"], e.Node.TaggedAddresses["lan_ipv6"]
	}
	in.v4, in.v6, in.host = addresses(plain, t4, t6)
	if in.own && !in.way.Shared && in.v4.IsValid() && in.v6.IsValid() && in.way.Withheld != berth.WithheldOverlay {
		b.withholdByFamily(&in, e.Service)
	}
	if in.way.Port > 0 && in.way.Port <= 65535 {
		in.port = uint16(in.way.Port)
	}
	in.weight = uint16(min(choice.Weight(e)*b.set.Zone.SRVWeightScale, 65535))
	return in, in.v4.IsValid() || in.v6.IsValid() || in.host != ""
}

// addresses sorts an address and its tagged variants by family. host is set if the plain address is a host name and
// there is no tagged one.
func addresses(plain, t4, t6 string) (v4, v6 netip.Addr, host string) {
	ip, err := netip.ParseAddr(plain)
	ip = ip.Unmap().WithZone("")
	if a := optionalAddr(t4); a.Unmap().Is4() {
		v4 = a.Unmap()
	} else if ip.Is4() {
		v4 = ip
	}
	if a := optionalAddr(t6); a.Is6() && !a.Is4In6() {
		v6 = a.WithZone("")
	} else if ip.Is6() {
		v6 = ip
	}
	if err != nil && !v4.IsValid() && !v6.IsValid() {
		if hostName(plain) {
			host = strings.TrimSuffix(plain, ".")
		}
	}
	return v4, v6, host
}

// optionalAddr is not valid for a text that is no address. Most are empty, and the error for them would be allocated.
func optionalAddr(s string) (a netip.Addr) {
	if s != "" {
		a, _ = netip.ParseAddr(s)
	}
	return a
}

// hostName tells whether an address can be the name of a host. URLs, host:port and mistyped IP addresses cannot:
// resolvers would drop the whole answer.
func hostName(s string) bool {
	packed, ok := wire.PackName(s)
	if !ok || len(packed) == 1 {
		return false
	}
	labels := wire.SplitName(packed)
	for _, label := range labels {
		if strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != "" || strings.Trim(label, "-") == "" {
			return false
		}
	}
	return strings.Trim(labels[len(labels)-1], "0123456789") != ""
}

// serviceTTL is the smallest TTL in the metadata of a service's instances, or the configured TTL.
func (b *build) serviceTTL(name string, entries []*berth.HealthEntry) uint32 {
	ttl, set := uint32(0), false
	for _, e := range entries {
		if t, ok := metaTTL(e); ok && (!set || t < ttl) {
			ttl, set = t, true
		}
	}
	if set {
		return ttl
	}
	return b.set.serviceTTL(name)
}

// metaTTL is the TTL in the metadata of an instance; false: it has no valid one.
func metaTTL(e *berth.HealthEntry) (uint32, bool) {
	if e.Service == nil || e.Service.Meta[berth.MetaDNSTTL] == "" {
		return 0, false
	}
	d, err := time.ParseDuration(e.Service.Meta[berth.MetaDNSTTL])
	return wire.TTL(d), err == nil && d >= 0
}

// service answers from a service's instances. A tag with dots may also be several tags.
func (b *build) service(entries []*berth.HealthEntry, tag string, ttl uint32) Plan {
	policy := choice.PolicyOf(entries...)
	list, exists := b.choose(entries, policy, tag)
	if !exists && strings.Contains(tag, ".") {
		list, exists = b.choose(entries, policy, strings.Split(tag, ".")...)
	}
	if len(list) == 0 {
		if !exists && tagBelow(entries, tag) {
			return respond(b.nodata())
		}
		a := b.nxdomain()
		if exists && b.set.Zone.EmptyService == EmptyNODATA {
			a = b.nodata()
		}
		a.Empty = exists
		return respond(a)
	}
	held := list[0].class.Health == choice.Held // the hold ends without a change in the catalog
	return b.instances(list, entries, policy, ttl).onceIf(held)
}

// instances answers with list, which is not empty.
func (b *build) instances(list []instance, entries []*berth.HealthEntry, policy choice.Policy, ttl uint32) Plan {
	hasIP := func(in instance) bool { return in.host == "" }
	if b.qtype != dns.TypeSRV && !slices.ContainsFunc(list, hasIP) {
		return b.alias(b.pickHost(list), ttl)
	}
	switch b.qtype {
	case dns.TypeA, dns.TypeAAAA, dns.TypeANY:
		return b.addressAnswer(list, policy, ttl)
	case dns.TypeSRV:
		a := b.srvAnswer(list, entries, ttl)
		return respond(a).onceIf(b.once)
	}
	return respond(b.nodata())
}

// tagBelow tells whether a tag with dots ends in "."+tag: the name then has children.
func tagBelow(entries []*berth.HealthEntry, tag string) bool {
	if tag == "" {
		return false
	}
	for _, e := range entries {
		for _, t := range e.Service.Tags {
			if len(t) > len(tag) && strings.HasSuffix(strings.ToLower(t), "."+tag) {
				return true
			}
		}
	}
	return false
}

// pickHost draws one of the instances' host names by weight: a name has at most one CNAME
// (RFC 2181, 10.1). A prepared query has already shuffled its instances, or put the nearest first.
func (b *build) pickHost(list []instance) string {
	if b.chosen {
		return list[0].host
	}
	host, total := list[rand.IntN(len(list))].host, 0
	for _, in := range list {
		total += int(in.weight)
		if total > 0 && rand.IntN(total) < int(in.weight) {
			host = in.host
		}
	}
	return host
}

// addressLimit is the smaller one of the service's limit and the agent's.
func (b *build) addressLimit(policy choice.Policy) int {
	return policy.Merge(choice.Policy{Limit: b.set.Zone.ARecordLimit}).Limit
}

// addressAnswer has one record per distinct address.
func (b *build) addressAnswer(list []instance, policy choice.Policy, ttl uint32) Plan {
	a := b.answer()
	a.Partial, a.Limit, a.UDPLimit = true, b.addressLimit(policy), b.set.Zone.UDPAnswerLimit
	type weighted struct {
		ip     netip.Addr
		weight uint16
	}
	distinct, places := make([]weighted, 0, 8), map[netip.Addr]int{}
	add := func(ip netip.Addr, w uint16) {
		if i, ok := places[ip]; ok {
			distinct[i].weight += min(w, 65535-distinct[i].weight)
			return
		}
		places[ip], distinct = len(distinct), append(distinct, weighted{ip, w})
	}
	for _, in := range list {
		if in.v4.IsValid() && b.qtype != dns.TypeAAAA {
			add(in.v4, in.weight)
		}
		if in.v6.IsValid() && b.qtype != dns.TypeA {
			add(in.v6, in.weight)
		}
	}
	a.Records = make([]response.Record, 0, len(distinct))
	heaviest, equal := uint16(0), true
	for _, d := range distinct {
		a.Records = append(a.Records, response.Record{Body: response.AddressBody(d.ip, ttl), Weight: d.weight})
		heaviest, equal = max(heaviest, d.weight), equal && d.weight == a.Records[0].Weight
	}
	if !equal {
		a.Heaviest = heaviest
	}
	if len(a.Records) == 0 {
		return respond(b.nodata())
	}
	return respond(a)
}

// alias follows a host name.
func (b *build) alias(host string, ttl uint32) Plan {
	return Plan{outcome: &alias{b, host, ttl}}
}

// srvAnswer has one SRV record per distinct (node, address, port), with the target's addresses for ADDITIONAL. A record
// that cannot be packed is left out.
func (b *build) srvAnswer(list []instance, entries []*berth.HealthEntry, ttl uint32) *response.Response {
	a := b.answer()
	a.UDPLimit = b.set.Zone.UDPAnswerLimit
	seen := map[recordKey]bool{}
	for _, in := range list {
		key := srvKey(in)
		if seen[key] {
			continue
		}
		seen[key] = true
		if r, ok := b.srvRecord(in, ttl); ok {
			a.Records = append(a.Records, r)
		}
	}
	if len(a.Records) == 0 {
		return b.nodata()
	}
	if b.set.Zone.NodeMetaTXT {
		a.Meta = b.nodeMeta(entries, ttl)
	}
	return a
}

// recordKey is equal for instances that share a record.
type recordKey struct {
	node, host string
	v4, v6     netip.Addr
	port       uint16
}

func srvKey(in instance) recordKey { return recordKey{in.node, in.host, in.v4, in.v6, in.port} }

// recordKeys appends a key for each record of the query's type that an instance has.
func (b *build) recordKeys(keys []recordKey, in instance) []recordKey {
	if b.qtype == dns.TypeSRV {
		return append(keys, srvKey(in))
	}
	if in.v4.IsValid() && (b.qtype == dns.TypeA || b.qtype == dns.TypeANY) {
		keys = append(keys, recordKey{v4: in.v4})
	}
	if in.v6.IsValid() && (b.qtype == dns.TypeAAAA || b.qtype == dns.TypeANY) {
		keys = append(keys, recordKey{v6: in.v6})
	}
	return keys
}

// srvRecord is the SRV record of an instance; false: it cannot be packed.
func (b *build) srvRecord(in instance, ttl uint32) (response.Record, bool) {
	target, v4, v6, ok := b.srvTarget(in)
	if !ok {
		return response.Record{}, false
	}
	r := response.Record{Body: response.SRVBody(ttl, 1, in.weight, in.port, target), Target: 16}
	if v4.IsValid() {
		r.Extra = append(r.Extra, response.AddressBody(v4, ttl))
	}
	if v6.IsValid() {
		r.Extra = append(r.Extra, response.AddressBody(v6, ttl))
	}
	if in.host != "" && b.resolver != nil {
		r.Extra, b.once = b.resolver.known(b.set, b.asker, target, ttl), true
	}
	return r, true
}

// srvTarget is a name that this server resolves to the instance, and the addresses of that name.
func (b *build) srvTarget(in instance) (name []byte, v4, v6 netip.Addr, ok bool) {
	switch {
	case in.host != "":
		name, ok = wire.AppendName(nil, in.host)
		return name, v4, v6, ok
	case !in.own:
		name, ok = b.nodeName(in.node)
		return name, in.v4, in.v6, ok
	case in.v4.IsValid():
		name, ok = b.below(hex.EncodeToString(in.v4.AsSlice()) + ".addr")
		return name, in.v4, v6, ok
	default:
		name, ok = b.below(hex.EncodeToString(in.v6.AsSlice()) + ".addr")
		return name, v4, in.v6, ok
	}
}

// nodeName is <node>.node.<dc>.<zone>.
func (b *build) nodeName(node string) ([]byte, bool) { return b.below(node + ".node") }

// below is <prefix>.<dc>.<zone>.
func (b *build) below(prefix string) ([]byte, bool) {
	return wire.AppendName(nil, prefix+"."+b.dc+"."+b.zone.text)
}

// nodeMeta is the metadata of all nodes of entries as TXT records.
func (b *build) nodeMeta(entries []*berth.HealthEntry, ttl uint32) []response.Record {
	var out []response.Record
	seen := map[string]bool{}
	for _, e := range entries {
		if e.Node == nil || seen[e.Node.Name] {
			continue
		}
		seen[e.Node.Name] = true
		owner, ok := b.nodeName(e.Node.Name)
		if !ok {
			continue
		}
		for _, r := range metaRecords(e.Node.Meta, ttl) {
			r.Owner = owner
			out = append(out, r)
		}
	}
	return out
}

// withholdByFamily decides for each address of a dual-stack instance: IPv4 ranges often overlap where IPv6 ranges do not.
func (b *build) withholdByFamily(in *instance, s *berth.ServiceInstance) {
	v4, v6 := b.asker.Withholds(s, in.v4.String()), b.asker.Withholds(s, in.v6.String())
	switch {
	case v4 != "" && v6 == "":
		in.v4, in.way.Withheld = netip.Addr{}, ""
	case v4 == "" && v6 != "":
		in.v6, in.way.Withheld = netip.Addr{}, ""
	}
}
