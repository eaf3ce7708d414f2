package resolve

import (
	"context"
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"berth"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/lookups"

	"github.com/miekg/dns"
)

// MarkLookup sets the mark of a new response, by which the table of lookups counts its queries.
func (z *Resolver) MarkLookup(q *wire.Query, a *response.Response) {
	var subject lookups.Subject
	if label := z.plainService(q, a); label != nil {
		subject = lookups.Subject{Services: []string{string(label)}, Exists: true}
	} else if other, ok := z.Subject(q, a); ok {
		subject = other
	} else {
		return
	}
	result := lookups.NoData
	switch {
	case a.Rcode == dns.RcodeServerFailure:
		result = lookups.Failed
	case a.Count() > 0:
		result = lookups.Answered
	case !subject.Exists:
		result = lookups.NotFound
	case a.Empty || a.Rcode == dns.RcodeNameError:
		result = lookups.Down
	}
	a.Lookup = subject.Mark(result)
}

// Subject returns the services that the response a is about; false: the name is of another kind. A name that may be a
// foreign one with a search domain, such as api.github.com.short.consul, has no services.
func (z *Resolver) Subject(q *wire.Query, a *response.Response) (_ lookups.Subject, ok bool) {
	set := z.set.Load()
	zone, at := zoneOf(set.suffixes, q.Name())
	found := a.Rcode == dns.RcodeSuccess || a.Empty
	switch {
	case q.OwnProject || q.Type == dns.TypeSOA || q.Type == dns.TypeNS || q.Type == dns.TypeDS:
		return lookups.Subject{}, false // resolvers ask for these types to find zone cuts
	case zone != nil && !found && isDottedSearch(q.Name()[:at]):
		return lookups.Subject{}, true
	}
	if target := aliasTarget(a); zone == nil && target != nil { // a static CNAME, such as www.lan
		if zone, at := zoneOf(set.suffixes, target); zone != nil {
			subject, ok := z.subjectInDomain(set, wire.SplitName(target[:at]), a.Count() > 1)
			if ok && subject.Exists {
				return subject, true
			}
		}
	}
	if zone == nil && q.Labels != 1 && !z.hosts.have(q) {
		return lookups.Subject{}, false
	}
	if tree, _ := set.Static.trees.find(q.Name()); tree != nil || set.Static.find(q.Name()) != nil {
		return lookups.Subject{}, false
	}
	switch {
	case zone != nil:
		labels, secondTry := set.catalogLabels(q, at)
		if secondTry && a.Count() == 0 { // the full name has had the same response, or is asked next
			return lookups.Subject{}, false
		}
		return z.subjectInDomain(set, labels, found)
	case q.Labels == 1:
		return z.subjectOfLabel(set, wire.SplitName(q.Name())[0], found)
	}
	return z.subjectOfHost(wire.SplitName(q.Name()), found)
}

// plainService is a shortcut for subject that spares the most common names a second parse and catalog read. It returns
// web if a has records of web.service or web.short from that very service, and otherwise nil.
func (z *Resolver) plainService(q *wire.Query, a *response.Response) []byte {
	name := q.Name()
	zone, at := zoneOf(z.set.Load().suffixes, name)
	if !a.Own || a.Count() == 0 || zone == nil || at == 0 {
		return nil
	}
	label, rest := name[1:1+name[0]], name[1+name[0]:at]
	if len(rest) == 0 || !isSearchLabel(rest[1:]) || string(label) == berth.ConsulServiceName {
		return nil
	}
	return label
}

// isSearchLabel includes service.consul, the search domain of Consul's users and of berth 0.2.0.
func isSearchLabel(label []byte) bool {
	return string(label) == berth.SearchLabel || string(label) == "service"
}

// isDottedSearch reports whether the wire labels left of the domain are a dotted name and a search domain. Such names
// are frequent, and each change of the catalog rebuilds their responses, so this allocates nothing.
func isDottedSearch(prefix []byte) bool {
	var last []byte
	n := 0
	for rest := prefix; len(rest) > 0; rest = rest[1+rest[0]:] {
		last = rest[1 : 1+rest[0]]
		n++
	}
	return (n > 3 || n == 3 && prefix[1] != '_') && isSearchLabel(last)
}

// aliasTarget returns the wire name to which a response's first record leads, if that is a CNAME.
func aliasTarget(a *response.Response) []byte {
	if len(a.Records) == 0 || wire.Get16(a.Records[0].Body, 0) != dns.TypeCNAME {
		return nil
	}
	return a.Records[0].Body[10:]
}

// subjectInDomain takes the labels left of the domain. proven says that the response shows the name to exist, which
// the replica cannot tell for another datacenter or after a failover.
func (z *Resolver) subjectInDomain(set *Settings, labels []string, proven bool) (subject lookups.Subject, ok bool) {
	n := parseCatalogName(labels)
	prefix, short := searchPrefix(labels)
	if short {
		n = serviceName(prefix)
	}
	if n.dc != set.dc {
		subject.Datacenter = strings.Clone(n.dc)
	}
	switch n.kind {
	case kindService, kindContainer, kindProject:
	case kindQuery:
		n, subject.Query = catalogName{kind: kindService, name: z.queries.service(subject.Datacenter, n.name)}, true
	default:
		return subject, false
	}
	if n.kind == kindService && n.name == berth.ConsulServiceName { // the name with which berth tests resolvers
		return subject, false
	}
	proven = proven && !n.open // such a name is NODATA in any case
	clean := strings.ReplaceAll(n.name, "_", "-")
	var entries []*berth.HealthEntry
	if v := z.view(); v != nil && subject.Datacenter == "" && n.name != "" {
		if entries = n.exactRows(v).instances; len(entries) == 0 {
			entries = n.otherRows(v).instances
		}
	}
	switch {
	case len(entries) > 0 && (proven || anyTagged(entries, n.tag)):
		if n.kind == kindService {
			entries = entries[:1]
		}
		subject.Services, subject.Exists = serviceNames(entries), true
	case n.kind != kindService || n.name == "":
	case subject.Datacenter == "" && (proven || n.tag == "") && z.failovers.Of(clean) != nil:
		subject.Services, subject.Exists = []string{clean}, true
	case proven || n.tag == "" && !n.open && !set.exclude[n.name]:
		subject.Services, subject.Exists, subject.Short = []string{strings.ToLower(n.name)}, proven, short
	}
	return subject, true
}

// subjectOfLabel follows the order of fromShortNames: service, node, container.
func (z *Resolver) subjectOfLabel(set *Settings, label string, found bool) (lookups.Subject, bool) {
	v := z.view()
	if v == nil || set.Zone.NoShortNames || set.exclude[label] {
		return lookups.Subject{}, false
	}
	subject, ok := z.subjectInDomain(set, []string{label, berth.SearchLabel}, false)
	if !ok || subject.Exists {
		return subject, ok
	}
	if _, isNode := v.Node(label); isNode {
		return subject, false
	}
	if container, _ := z.subjectInDomain(set, []string{label, "container"}, false); container.Exists {
		return container, true
	}
	return subject, !found
}

// subjectOfHost follows the order of Resolver.host: the longest name wins.
func (z *Resolver) subjectOfHost(labels []string, found bool) (lookups.Subject, bool) {
	v := z.view()
	_, labels = cutSRVService(labels)
	for i := 0; found && v != nil && i < len(labels); i++ {
		name := strings.Join(labels[i:], ".") + "."
		services := v.Named("*." + name)
		if i == 0 || len(services) == 0 {
			services = v.Named(name)
		}
		if len(services) > 0 {
			return lookups.Subject{Services: []string{strings.ToLower(services[0])}, Exists: true}, true
		}
	}
	if !found || v == nil {
		return lookups.Subject{}, false
	}
	for name := range nameAndWildcards(labels) { // it is only proposed, or has failed over
		service := strings.TrimSuffix(name, ".")
		if !fromLabels(v, name, service) {
			service = (&build{resolver: z}).remoteClaimant(name)
		}
		if service != "" {
			return lookups.Subject{Services: []string{service}, Exists: true}, true
		}
	}
	return lookups.Subject{}, false
}

func serviceNames(entries []*berth.HealthEntry) (names []string) {
	for _, e := range entries {
		if name := strings.ToLower(e.Service.Name); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// queryServices remembers the services of the prepared queries that were executed last. Only the result names the
// service of a template, or of another datacenter's query.
type queryServices struct {
	Remote
	dc    string
	seed  maphash.Seed
	slots [256]atomic.Pointer[queryService]
}

type queryService struct {
	query   uint64 // a hash of its datacenter and name
	service string
}

// watch returns what to use in place of remote. dc is this agent's datacenter.
func (r *queryServices) watch(remote Remote, dc string) Remote {
	if remote == nil {
		return nil
	}
	r.Remote, r.dc, r.seed = remote, strings.ToLower(dc), maphash.MakeSeed()
	return r
}

func (r *queryServices) slot(dc, name string) (*atomic.Pointer[queryService], uint64) {
	if dc == r.dc {
		dc = ""
	}
	hash := maphash.Comparable(r.seed, [2]string{dc, name})
	return &r.slots[hash%uint64(len(r.slots))], hash
}

// Query implements Remote.
func (r *queryServices) Query(ctx context.Context, dc, name string, source netip.Addr) (*berth.QueryResult, error) {
	result, err := r.Remote.Query(ctx, dc, name, source)
	if result != nil && r.service(dc, name) != strings.ToLower(result.Service) {
		slot, hash := r.slot(dc, name)
		slot.Store(&queryService{hash, strings.ToLower(result.Service)})
	}
	return result, err
}

func (r *queryServices) service(dc, name string) string {
	slot, hash := r.slot(dc, name)
	if known := slot.Load(); known != nil && known.query == hash {
		return known.service
	}
	return ""
}
