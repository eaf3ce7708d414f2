package dnsproxy

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/socket"
	"berth/internal/config"
	"berth/internal/domains"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/netaddr"
)

// View is a consistent snapshot of the catalog in local memory. No method blocks.
type View interface {
	// Synced is false until the replica was filled once.
	Synced() bool
	// Service gives all instances of a lower-cased service name, whatever their health. Neither the slice
	// nor its entries change afterwards. An entry that is the same pointer as before is not read again.
	Service(name string) []*berth.HealthEntry
	// Node finds a node by name, in any case.
	Node(name string) (*berth.Node, bool)
	// Servers are the nodes of service "consul", for NS answers.
	Servers() []*berth.Node
	// Addr is what an address belongs to, nodes first.
	Addr(ip netip.Addr) []berth.Name
	// Named gives the services to which a further DNS name of an instance leads, the oldest first.
	Named(name string) []string
	// Hosts are the complete ones among these names.
	Hosts() iter.Seq[string]
	// Lag is how long ago the replica heard from its source.
	Lag() time.Duration
}

// Remote asks other datacenters. Its methods may block until ctx ends. berth.ErrNoPath says
// that the datacenter is unknown. Query is for the local datacenter too; a query that does not
// exist is a nil result, or a berth.InvalidError with status 404.
type Remote interface {
	Service(ctx context.Context, dc, name string) ([]*berth.HealthEntry, error)
	Node(ctx context.Context, dc, name string) (*berth.Node, error)
	Query(ctx context.Context, dc, name string, source netip.Addr) (*berth.QueryResult, error)
}

// Config is everything a Server needs to know. Durations are rounded down to seconds where
// they become TTLs.
type Config struct {
	Logger *slog.Logger
	View   func() View // called once per rebuilt answer
	Remote Remote      // nil: no other datacenters, no prepared queries

	// Failovers gives, by lower-case service, the datacenters that its names lead to while this one has no healthy
	// instance. CatalogChanged calls it, so it must not block. nil: there are none.
	Failovers func() map[string][]string

	// Domains gives those of `berth domain`. New and CatalogChanged call it, so it must not block. nil: there are none.
	Domains func() []domains.Domain
	// DomainsKnown is false while the replica lacks the domains, so that all names of proxy labels count. nil: true.
	DomainsKnown func() bool
	// AllowHosts are further domains below which the instances of a failover datacenter may have host names.
	AllowHosts []string
	// FormerHosts are the containers' host names before a restart. They count as having just lost their last instance.
	FormerHosts []string
	// FormerLabelHosts are those of them that came from proxy labels.
	FormerLabelHosts []string

	// Networks gives the Docker networks of the container with an address, see berth.Asker; nil: there are no containers.
	Networks func(netip.Addr) string
	// Newcomers, if set, covers the containers that Networks does not know yet.
	Newcomers Newcomers
	// Bridges gives those of this host, and the same pointer until they change; nil: none are known.
	Bridges func() *berth.Bridges
	// Links are the subnets of the Docker networks that this agent's own container is in.
	Links []netip.Prefix
	// ProjectOf gives the Compose project whose container a client means by a name, or ""; nil: there are no projects.
	// byDocker reports whether Docker's resolver would answer that name for the client.
	ProjectOf func(client netip.Addr, name string) (project string, byDocker bool)

	// Addrs are ip:port, UDP and TCP each, bound by New. A wildcard stands for all addresses of
	// the host, each bound on its own, those that come later too.
	Addrs []string
	// OptionalAddrs may be missing on this host now: they are bound when they can be and
	// tried again every few seconds (docker bridges come and go). name:port stands for what the
	// interface of that name has.
	OptionalAddrs []string
	// Guard, if set, has the last word on addresses that need not be bound.
	Guard interface {
		// Filter returns those of wanted that the server may have. It releases the others.
		Filter(wanted, bound []string) []string
		// Changed gets a value when Filter would return something else.
		Changed() <-chan struct{}
	}
	// Sockets, if set, has the sockets of an earlier server, and gets those that this one binds.
	Sockets SocketStore

	Datacenter    string `default:"dc1"`
	NodeName      string
	AdvertiseAddr netip.Addr // what ns.<domain> resolves to

	Zone    ZoneConfig          `key:"dns_config"`
	Forward forward.Config      `key:"dns_config"`
	Static  StaticConfig        `key:"dns_config.static"`
	Cache   forward.CacheConfig `key:"dns_config"`
	Access  AccessConfig        `key:"dns_config"`
	Limits  Limits              `key:"dns_config"`

	// Dnsmasq, if set, has listeners, records and routes from dnsmasq's files. Those above come first.
	Dnsmasq *dnsmasq.Config

	// QueryLog is the state at the start; SetQueryLog switches it.
	QueryLog bool `key:"dns_config.log_queries" reload:"yes" doc:"log every query"`
	// QueryLogger takes the query log at level Info; nil: Logger, at level Debug.
	QueryLogger *slog.Logger

	NoLookups bool `key:"!dns_config.record_lookups" reload:"yes" doc:"record which clients look up which services"`
}

// What to answer for a service that exists but has no healthy instance.
const (
	EmptyNXDOMAIN  = "nxdomain"
	EmptyNODATA    = resolve.EmptyNODATA
	EmptyLastKnown = resolve.EmptyLastKnown
)

// When a cut UDP answer carries the TC bit.
const (
	TruncateAuto   = "auto"
	TruncateAlways = response.TruncateAlways
	TruncateNever  = response.TruncateNever
)

// Whether the catalog's reverse name of an address comes before the site's.
const (
	ReverseFirst    = "first"
	ReverseFallback = resolve.ReverseFallback
)

// ZoneConfig is how catalog names are answered.
type ZoneConfig struct {
	Domain    string `key:"/domain" flag:"domain" default:"consul" valid:"domain" doc:"suffix of catalog names"`
	AltDomain string `key:"/alt_domain" flag:"alt-domain" valid:"domain" doc:"a second suffix"`

	// MaxStale of 0 is no limit.
	MaxStale          time.Duration            `key:"max_stale" initial:"87600h" reload:"yes" doc:"stop answering after this long without leader contact; 0 is never"`
	NodeTTL           time.Duration            `key:"node_ttl" initial:"0s" reload:"yes" doc:"TTL of node names"`
	ServiceTTL        map[string]time.Duration `key:"service_ttl" initial:"*=0s" reload:"yes" doc:"TTL by service: exact name, prefix* or *"`
	NegTTL            time.Duration            `key:"neg_ttl" initial:"0s" reload:"yes" doc:"TTL of negative responses"`
	OnlyPassing       bool                     `key:"only_passing" reload:"yes" doc:"omit instances in warning"`
	EmptyService      string                   `key:"empty_service" default:"nxdomain" valid:"nxdomain nodata last_known" reload:"yes" doc:"nxdomain, nodata or last_known when no instance is healthy"`
	HoldLastHealthy   time.Duration            `key:"hold_last_healthy" initial:"0s" reload:"yes" doc:"how long to serve timed-out instances, or those of timed-out hosts, when none is healthy"`
	Truncate          string                   `key:"truncate" default:"auto" valid:"auto always never" reload:"yes" doc:"set TC on truncated responses: auto, always or never"`
	ARecordLimit      int                      `key:"a_record_limit" initial:"0" valid:"0.." reload:"yes" doc:"maximum addresses per response; 0 is unlimited"`
	UDPAnswerLimit    int                      `key:"udp_answer_limit" initial:"0" reload:"yes" doc:"maximum instances per 512-byte UDP response; 0 is unlimited"`
	NodeMetaTXT       bool                     `key:"node_meta_txt" reload:"yes" doc:"add node metadata as additional TXT records"`
	SRVWeightScale    int                      `key:"srv_weight_scale" default:"1" valid:"1..65535" reload:"yes" doc:"multiplier for SRV weights; 256 for HAProxy"`
	NoShortNames      bool                     `key:"!short_names" reload:"yes" doc:"resolve single-label names as services"`
	ShortNamesExclude []string                 `key:"short_names_exclude" default:"wpad,isatap,localhost" reload:"yes" doc:"single-label names that are never services"`
	Zones             []string                 `key:"zones" valid:"domain" reload:"yes" doc:"subzones of domain, for resolvers that forward only those"`

	// ReverseNames is not in dns_config because 0.3.0 refuses unknown keys there, but ignores the section consul. So it
	// still starts with the defaults of a later installation.
	ReverseNames string `key:"/consul.reverse_names" default:"first" valid:"first fallback" reload:"yes" doc:"reverse names of the catalog's addresses: first, or as the fallback when the upstreams have none"`
}

// StaticConfig is data of the administrator; it is answered before anything else.
type StaticConfig struct {
	Hosts      map[string][]netip.Addr `key:"hosts" valid:"domain" reload:"yes" doc:"name to addresses, forward and reverse"`
	Addresses  map[string][]netip.Addr `key:"addresses" valid:"domain" reload:"yes" doc:"domain and subdomains to addresses; an empty list is NXDOMAIN"`
	CNAMEs     map[string]string       `key:"cnames" valid:"domain" reload:"yes" doc:"alias to name"`
	TXTs       map[string][]string     `key:"txt" valid:"domain" reload:"yes" doc:"name to texts"`
	PTRs       map[string]string       `key:"ptr" valid:"domain" reload:"yes" doc:"address or reverse name to name"`
	SRVs       []SRV                   `key:"srv" reload:"yes" doc:"SRV records"`
	HostsFiles []string                `key:"hosts_files" reload:"yes" doc:"hosts files or directories, reread on change"`
	Expand     string                  `key:"expand_hosts" valid:"domain" reload:"yes" doc:"domain appended to single labels in hosts files"`
	TTL        time.Duration           `key:"ttl" initial:"0s" reload:"yes" doc:"TTL of static records"`
}

// SRV is a static SRV record.
type SRV struct {
	Name     string `key:"name" doc:"owner name"`
	Target   string `key:"target" doc:"host name"`
	Port     int    `key:"port" doc:"port"`
	Priority int    `key:"priority" doc:"lower first"`
	Weight   int    `key:"weight" doc:"share among equal priorities"`
}

// AccessConfig says who may ask.
type AccessConfig struct {
	// Allow is by default loopback, private, unique-local and link-local networks, docker's
	// bridges, and this host itself.
	Allow []netip.Prefix `key:"allow_from" reload:"yes" doc:"client networks; empty is local and private ones"`
	// Drop of false answers REFUSED.
	Drop bool `key:"drop_refused" reload:"yes" doc:"drop other clients' queries instead of sending REFUSED"`
	// RRLPerSecond counts per client /24 or /56.
	RRLPerSecond int `key:"rate_limit" default:"200" doc:"identical responses per second and remote network; -1 is unlimited"`
}

// Limits against floods.
type Limits struct {
	Concurrent int `key:"max_concurrent" default:"1000" doc:"maximum concurrent forwarded queries"`
	PerClient  int `key:"max_concurrent_per_client" default:"200" doc:"the same per client and set of upstreams"`
	TCPConns   int `key:"max_tcp_connections" default:"512" doc:"maximum TCP connections"`

	Waiters             int `default:"256"` // per identical question
	TCPConnsPerAddr     int `default:"32"`
	TCPConnsPerLoopback int `default:"256"`
}

// minMaxStale is the shortest MaxStale that a healthy replica keeps.
const minMaxStale = 5 * time.Second

// fill puts defaults into what is zero and reports everything that cannot work.
func (c *Config) fill() error {
	var errs []error
	if c.Logger == nil {
		errs = append(errs, errors.New("Logger is missing"))
	}
	if c.View == nil {
		errs = append(errs, errors.New("View is missing"))
	}
	c.Forward.DefaultPolicy = c.Forward.DefaultPolicy || c.Forward.Policy == ""
	if err := errors.Join(append(errs, config.Complete(c), c.Validate())...); err != nil {
		return fmt.Errorf("dns configuration: %w", err)
	}
	return nil
}

// Validate says what is wrong with options that the tags cannot judge.
func (c *Config) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	z := &c.Zone
	if z.Domain == "" {
		bad("domain cannot be empty")
	}
	if strings.EqualFold(z.Domain, z.AltDomain) {
		bad("alt_domain is the same as domain")
	}
	for key, domain := range map[string]string{"domain": z.Domain, "alt_domain": z.AltDomain} {
		for label := range strings.SplitSeq(strings.ToLower(domain), ".") {
			if slices.Contains(resolve.ReservedLabels, label) {
				bad("%s: %q: the label %q has a meaning in DNS names of the catalog", key, domain, label)
			}
		}
	}
	for s := range z.ServiceTTL {
		if i := strings.Index(s, "*"); i >= 0 && i != len(s)-1 {
			bad("dns_config.service_ttl: %q: a * can only be the last character", s)
		}
	}
	if d := z.MaxStale; d < 0 || d > 0 && d < minMaxStale {
		bad("dns_config.max_stale: %v is too short, replicas hear from the leader once a second: use %v or more, or 0 for no limit", d, minMaxStale)
	}
	if z.HoldLastHealthy < 0 {
		bad("dns_config.hold_last_healthy: %v is negative: use a time such as 1m, or 0 to hold nothing", z.HoldLastHealthy)
	}
	c.Forward.Validate(bad)
	c.Static.validate(bad)
	if err := checkHostsFiles(hostsFiles(c.Static.HostsFiles)); err != nil {
		bad("dns_config.static.hosts_files: %w", err)
	}
	if c.Dnsmasq != nil {
		if err := checkHostsFiles(hostsFiles(c.Dnsmasq.HostsFiles)); err != nil {
			bad("dnsmasq's hosts files: %w", err)
		}
	}
	return errors.Join(errs...)
}

func (s *StaticConfig) validate(bad func(string, ...any)) {
	for i, r := range s.SRVs {
		if r.Name == "" || r.Target == "" {
			bad("dns_config.static.srv[%d]: name and target are needed", i)
			continue
		}
		for _, name := range []string{r.Name, r.Target} {
			if err := config.CheckName(name); err != nil && name != "." { // "." as a target: there is no such service (RFC 2782)
				bad("dns_config.static.srv[%d]: %w", i, err)
			}
		}
		for name, n := range map[string]int{"port": r.Port, "priority": r.Priority, "weight": r.Weight} {
			if n < 0 || n > 65535 {
				bad("dns_config.static.srv[%d].%s: %d is not within 0 to 65535", i, name, n)
			}
		}
	}
}

// localNets are the networks that may ask by default: private ones, this host under all its
// addresses, and docker's bridges whatever their range.
func localNets() []netip.Prefix {
	nets := append(socket.HostNets(), socket.BridgeNets()...)
	for _, s := range []string{
		"127.0.0.0/8", "::1/128", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16",
		"169.254.0.0/16", "fc00::/7", "fe80::/10",
	} {
		nets = append(nets, netip.MustParsePrefix(s))
	}
	return append(nets, netaddr.Shared)
}
