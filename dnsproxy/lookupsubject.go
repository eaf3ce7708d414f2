package dnsproxy

import (
	"context"
	"hash/maphash"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"berth"
	"berth/dnsproxy/wire"
	"berth/internal/lookups"

	"github.com/miekg/dns"
)

// subject returns the services that the response a is about; false: the name is of another kind. A name that may be a
// foreign one with a search domain, such as api.github.com.short.consul, has no services.
func (s *Server) subject(q *wire.Query, a *answer) (_ lookups.Subject, ok bool) {
	set := s.zones.set.Load()
	zone, at := zoneOf(set.suffixes, q.Name())
	found := a.rcode == dns.RcodeSuccess || a.empty
	switch {
	case q.OwnProject || q.Type == dns.TypeSOA || q.Type == dns.TypeNS || q.Type == dns.TypeDS:
		return lookups.Subject{}, false // resolvers ask for these types to find zone cuts
	case zone != nil && !found && isDottedSearch(q.Name()[:at]):
		return lookups.Subject{}, true
	}
	if target := aliasTarget(a); zone == nil && target != nil { // a static CNAME, such as www.lan
		if zone, at := zoneOf(set.suffixes, target); zone != nil {
			subject, ok := s.subjectInDomain(set, wire.SplitName(target[:at]), a.count() > 1)
			if ok && subject.Exists {
				return subject, true
			}
		}
	}
	if zone == nil && q.Labels != 1 && !s.zones.hosts.have(q) {
		return lookups.Subject{}, false
	}
	if tree, _ := set.static.trees.find(q.Name()); tree != nil || set.static.find(q.Name()) != nil {
		return lookups.Subject{}, false
	}
	switch {
	case zone != nil:
		return s.subjectInDomain(set, wire.SplitName(q.Name()[:at]), a.count() > 0 || a.empty)
	case q.Labels == 1:
		return s.subjectOfLabel(set, wire.SplitName(q.Name())[0], found)
	}
	return s.subjectOfHost(wire.SplitName(q.Name()), found)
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
	return (n > 3 || n == 3 && prefix[1] != '_') && (string(last) == berth.SearchLabel || string(last) == "service")
}

// aliasTarget returns the wire name to which a response's first record leads, if that is a CNAME.
func aliasTarget(a *answer) []byte {
	if len(a.recs) == 0 || wire.Get16(a.recs[0].body, 0) != dns.TypeCNAME {
		return nil
	}
	return a.recs[0].body[10:]
}

// subjectInDomain takes the labels left of the domain. proven says that the response shows the name to exist, which
// the replica cannot tell for another datacenter or after a failover.
func (s *Server) subjectInDomain(set *settings, labels []string, proven bool) (subject lookups.Subject, ok bool) {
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
		n, subject.Query = catalogName{kind: kindService, name: s.queries.service(subject.Datacenter, n.name)}, true
	default:
		return subject, false
	}
	var entries []*berth.HealthEntry
	if v := s.zones.view(); v != nil && subject.Datacenter == "" && n.name != "" {
		if entries = n.exactRows(v).instances; len(entries) == 0 {
			entries = n.otherRows(v).instances
		}
	}
	tagged := func(e *berth.HealthEntry) bool { return hasTags(e, n.tag) || hasTags(e, strings.Split(n.tag, ".")...) }
	switch {
	case len(entries) > 0 && (proven || slices.ContainsFunc(entries, tagged)):
		if n.kind == kindService {
			entries = entries[:1]
		}
		subject.Services, subject.Exists = serviceNames(entries), true
	case n.kind != kindService || n.name == "":
	case proven || n.tag == "" && !n.open && !set.exclude[n.name]:
		subject.Services, subject.Exists, subject.Short = []string{strings.ToLower(n.name)}, proven, short
	}
	return subject, true
}

// subjectOfLabel follows the order of zones.short: service, node, container.
func (s *Server) subjectOfLabel(set *settings, label string, found bool) (lookups.Subject, bool) {
	v := s.zones.view()
	if v == nil || set.zone.NoShortNames || set.exclude[label] {
		return lookups.Subject{}, false
	}
	subject, ok := s.subjectInDomain(set, []string{label, berth.SearchLabel}, false)
	if !ok || subject.Exists {
		return subject, ok
	}
	if _, isNode := v.Node(label); isNode {
		return subject, false
	}
	if container, _ := s.subjectInDomain(set, []string{label, "container"}, false); container.Exists {
		return container, true
	}
	subject.Exists = found && s.failsOver(label)
	return subject, subject.Exists || !found
}

// failsOver reports whether a service can have addresses without an instance in this datacenter.
func (s *Server) failsOver(string) bool { return false }

// subjectOfHost follows the order of zones.host: the longest name wins.
func (s *Server) subjectOfHost(labels []string, found bool) (lookups.Subject, bool) {
	v := s.zones.view()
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
	slots [256]atomic.Pointer[queryService]
}

type queryService struct {
	query   uint64 // a hash of its datacenter and name
	service string
}

// watch returns the Remote to use instead of cfg's.
func (r *queryServices) watch(cfg *Config) Remote {
	if cfg.Remote == nil {
		return nil
	}
	r.Remote, r.dc = cfg.Remote, strings.ToLower(cfg.Datacenter)
	return r
}

func (r *queryServices) slot(dc, name string) (*atomic.Pointer[queryService], uint64) {
	if dc == r.dc {
		dc = ""
	}
	hash := maphash.Comparable(seed, [2]string{dc, name})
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
