package resolve

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/resolved"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
)

// domain is a domain name in both forms.
type domain struct {
	wire []byte
	text string // without the final dot; "" is the root
}

func (d domain) packed() []byte { return d.wire }

// zone is anything that has a domain.
type zone interface{ packed() []byte }

// sortLongest puts the longest domain first.
func sortLongest[Z zone](list []Z) {
	slices.SortStableFunc(list, func(a, b Z) int { return len(b.packed()) - len(a.packed()) })
}

// zoneOf is the first zone in list that name belongs to, and the zone's offset in name, or nil.
func zoneOf[Z zone](list []Z, name []byte) (*Z, int) {
	for i := range list {
		if at, ok := wire.Suffix(name, list[i].packed()); ok {
			return &list[i], at
		}
	}
	return nil, 0
}

// zoneIndex is for lists of zones that may be long, such as block lists. Its keys are wire names.
type zoneIndex[Z zone] map[string]*Z

// indexZones keeps the first of the zones with the same domain.
func indexZones[Z zone](list []Z) zoneIndex[Z] {
	index := make(zoneIndex[Z], len(list))
	for i := range slices.Backward(list) {
		index[string(list[i].packed())] = &list[i]
	}
	return index
}

// find is the longest zone that name belongs to, and the zone's offset in name, or nil.
func (x zoneIndex[Z]) find(name []byte) (*Z, int) {
	for at := 0; at < len(name) && len(x) > 0; at += 1 + int(name[at]) {
		if z := x[string(name[at:])]; z != nil {
			return z, at
		}
	}
	return nil, 0
}

// The values of options that the sources compare.
const (
	EmptyNODATA     = "nodata"
	EmptyLastKnown  = "last_known"
	ReverseFallback = "fallback"
)

// Zone has the fields of dnsproxy.ZoneConfig, which describes them and converts to it.
type Zone struct {
	Domain, AltDomain            string
	MaxStale, NodeTTL            time.Duration
	ServiceTTL                   map[string]time.Duration
	NegTTL                       time.Duration
	OnlyPassing                  bool
	EmptyService                 string
	HoldLastHealthy              time.Duration
	Truncate                     string
	ARecordLimit, UDPAnswerLimit int
	NodeMetaTXT                  bool
	SRVWeightScale               int
	NoShortNames                 bool
	ShortNamesExclude, Zones     []string
	ReverseNames                 string
}

// Options are a configuration with its defaults, and what the files of the host add to it.
type Options struct {
	Datacenter, Node string
	Self             netip.Addr // the advertised address
	Zone             Zone
	Static           *Static

	Forward   forward.Config // as configured
	Routes    forward.Config // the same with the upstreams of resolv.conf and dnsmasq, and without this server
	Explicit  bool           // the operator has named the default upstreams
	Inherited bool           // dnsmasq's files give default upstreams
	Search    []string       // the host's search list
	Links     []resolved.Link
}

// Settings are Options in the form that the sources need. They are replaced as a whole, and responses that were made
// under other settings are stale.
type Settings struct {
	response.Settings
	Zone     Zone
	Routes   forward.Config // for the forwarder, with the site's groups
	fwd      forward.Config
	dc       string // lower case
	node     string
	domain   *domain  // the first one of the configuration
	suffixes []domain // longest first
	apexes   []domain // longest first, suffixes included
	exclude  map[string]bool
	nodeTTL  uint32
	negTTL   uint32
	prefixes []ttlRule // longest first
	exact    map[string]uint32
	self     netip.Addr
	Static   *Static
	rules    zoneIndex[rule] // per-domain upstreams and local zones
	site     site

	dnsmasqRoutes dnsmasqRoutes
	ManyRoutes    bool // some domain or link has upstreams of its own
}

type ttlRule struct {
	prefix string
	ttl    uint32
}

func newDomain(text string) domain {
	text = strings.ToLower(strings.TrimSuffix(text, "."))
	packed, _ := wire.PackName(text)
	return domain{packed, text}
}

// NewSettings compiles options.
func NewSettings(c *Options) *Settings {
	s := &Settings{
		Zone: c.Zone, fwd: c.Forward, dc: strings.ToLower(c.Datacenter), node: c.Node,
		exclude: map[string]bool{}, exact: map[string]uint32{},
		nodeTTL: wire.TTL(c.Zone.NodeTTL), negTTL: wire.TTL(c.Zone.NegTTL),
		self: c.Self.Unmap(), Static: c.Static, Routes: c.Routes,
	}
	s.Truncate, s.LastKnown, s.Loaded = c.Zone.Truncate, c.Zone.EmptyService == EmptyLastKnown, &s.Settings
	s.suffixes = append(s.suffixes, newDomain(c.Zone.Domain))
	if c.Zone.AltDomain != "" {
		s.suffixes = append(s.suffixes, newDomain(c.Zone.AltDomain))
	}
	s.apexes = append(s.apexes, s.suffixes...)
	for _, z := range c.Zone.Zones {
		s.apexes = append(s.apexes, newDomain(z))
	}
	first := s.suffixes[0].text
	sortLongest(s.suffixes)
	sortLongest(s.apexes)
	s.domain = &s.suffixes[slices.IndexFunc(s.suffixes, func(d domain) bool { return d.text == first })]
	for _, n := range c.Zone.ShortNamesExclude {
		s.exclude[strings.ToLower(n)] = true
	}
	for name, ttl := range c.Zone.ServiceTTL {
		name = strings.ToLower(name)
		if p, ok := strings.CutSuffix(name, "*"); ok {
			s.prefixes = append(s.prefixes, ttlRule{p, wire.TTL(ttl)})
		} else {
			s.exact[name] = wire.TTL(ttl)
		}
	}
	slices.SortFunc(s.prefixes, func(a, b ttlRule) int { return len(b.prefix) - len(a.prefix) })
	s.rules = newRules(&c.Forward)
	s.dnsmasqRoutes = dnsmasqRoutes{
		groups:      c.Routes.Domains[len(c.Forward.Domains):],
		hasDefaults: c.Inherited,
		noUpstreams: len(c.Routes.Upstreams) == 0 && c.Routes.ResolvConf == "",
	}
	s.site = newSite(&c.Routes, c.Explicit, c.Search, c.Links)
	s.Routes.SiteGroups, s.Routes.SiteLinks = s.site.groups, s.site.links
	s.ManyRoutes = len(c.Routes.Domains) > 0 || s.site.hasOwnServers()
	return s
}

// Excludes reports whether short_names_exclude has a label, which is in lower case.
func (s *Settings) Excludes(label string) bool { return s.exclude[label] }

// serviceTTL is the configured TTL of a service: that of its name, else that of the longest prefix.
func (s *Settings) serviceTTL(name string) uint32 {
	if ttl, ok := s.exact[name]; ok {
		return ttl
	}
	for _, r := range s.prefixes {
		if strings.HasPrefix(name, r.prefix) {
			return r.ttl
		}
	}
	return 0
}

// rule says where questions for a domain and all names below it go.
type rule struct {
	domain
	index int // in forward.Config.Domains; -1: local, never forwarded
}

// newRules are the rules for local zones and for per-domain upstreams.
func newRules(f *forward.Config) zoneIndex[rule] {
	var rules []rule
	for _, z := range f.LocalZones {
		rules = append(rules, rule{newDomain(z), -1})
	}
	for i, d := range f.Domains {
		r := rule{newDomain(d.Domain), i}
		if len(d.Servers) == 0 {
			r.index = -1
		}
		rules = append(rules, r)
	}
	return indexZones(rules)
}

// forwardsNothing reports whether the configuration has no upstream, and no source of one.
func (s *Settings) forwardsNothing() bool { return s.dnsmasqRoutes.noUpstreams && !s.ManyRoutes }

// tooOld tells whether the replica has not heard from a leader for longer than answers may be old. Kept answers are built
// again every maxAge, so clients see them for that much longer.
func (s *Settings) tooOld(v View) bool {
	return s.Zone.MaxStale > 0 && v.Lag() > s.Zone.MaxStale
}

// IsOwn reports whether ip is the host's: the one that it advertises, or one on a Docker bridge.
func (set *Settings) IsOwn(ip netip.Addr) bool {
	if ip = ip.Unmap(); ip == set.self {
		return true
	}
	return set.Bridges != nil && slices.ContainsFunc(set.Bridges.List, func(b berth.Bridge) bool { return b.Gateway == ip })
}
