package forward

import (
	"time"

	"berth/internal/config"
)

// Policies of choosing among upstreams.
const (
	PolicyFastest    = "fastest"
	PolicySequential = "sequential"
	PolicyRoundRobin = "round_robin"
	PolicyAll        = "all"
)

// Addresses that a name of somebody else must not lead to, since web pages could use that.
const (
	RebindLocal   = "local"   // those of this host and its link
	RebindPrivate = "private" // those of private networks as well
	RebindOff     = "off"     // none
)

// Config says which questions leave this host, and which upstreams are asked. The options on what leaves (LocalZones,
// NoBogusPriv, NoDomainNeeded, ForwardANY, FilterAAAA) are read by `dnsproxy`, which plans each answer.
type Config struct {
	Upstreams  []string `key:"/recursors" flag:"recursor" reload:"yes" doc:"default upstreams: ip[:port][@source-ip], or a host name, resolved at start and reload"`
	ResolvConf string   `key:"resolv_conf" initial:"/etc/resolv.conf" reload:"yes" doc:"source of upstreams without recursors; empty forwards nothing"`
	Policy     string   `key:"recursor_strategy" default:"fastest" valid:"fastest sequential round_robin all random" same:"random=round_robin" reload:"yes" unset:"servers from resolv_conf keep their order; otherwise fastest" doc:"fastest, sequential, round_robin, all; random is round_robin"`
	// DefaultPolicy says that Policy is only the default, as an empty Policy does.
	DefaultPolicy bool
	// KeepOrder replaces Policy for the default upstreams by libc's order; `dnsproxy` sets it.
	KeepOrder bool
	// Timeout is for one question over all upstreams.
	Timeout time.Duration `key:"recursor_timeout" default:"3.8s" valid:">0" reload:"yes" doc:"query timeout across all upstreams"`
	// SourcePorts is where UDP questions are sent from; the zero value is any port.
	SourcePorts PortRange
	// Domains have upstreams of their own; the longest match wins.
	Domains        []DomainConfig `key:"upstreams" reload:"yes" doc:"upstreams per domain"`
	LocalZones     []string       `key:"local_zones" valid:"domain" reload:"yes" doc:"domains that are never forwarded"`
	NoBogusPriv    bool           `key:"!bogus_priv" reload:"yes" unset:"only to LAN upstreams" doc:"true never forwards reverse lookups of private addresses, false forwards them to any upstream"`
	NoDomainNeeded bool           `key:"!domain_needed" reload:"yes" unset:"only to LAN upstreams" doc:"true never forwards single-label names, false forwards them to any upstream"`
	// StrictBogusPriv and StrictDomainNeeded keep those names from upstreams on the LAN too.
	StrictBogusPriv, StrictDomainNeeded bool
	// SiteGroups are the upstreams for names of the host's own networks; `dnsproxy` sets them. Their
	// Route.Rule continues the indexes of Domains.
	SiteGroups [][]string
	// SiteLinks numbers the links of systemd-resolved by their servers, as ip:port; others are 0.
	SiteLinks map[string]int
	// ForwardANY of false answers HINFO (RFC 8482).
	ForwardANY  bool   `key:"forward_any" reload:"yes" doc:"forward ANY queries"`
	FilterAAAA  bool   `key:"filter_aaaa" reload:"yes" doc:"return NODATA instead of forwarding AAAA queries"`
	StopRebind  string `key:"stop_rebind" default:"local" valid:"local private off" case:"lower" same:"true=private yes=private on=private 1=private false=off no=off 0=off" reload:"yes" doc:"DNS rebinding protection: local, private (true) or off (false)"`
	NoLoopProbe bool   `key:"!loop_probe" reload:"yes" doc:"detect forwarding loops"`
}

// DomainConfig sends a domain and all below it to its own upstreams.
type DomainConfig struct {
	Domain  string   `key:"domain" doc:"domain, including subdomains"`
	Servers []string `key:"servers" doc:"ip[:port][@source-ip], or # for the default upstreams; empty is a local domain"`
}

// PortRange is the ports that questions are sent from over UDP, both ends included; the zero value is all ports. A range
// is for firewalls: it makes guessing answers easier.
type PortRange struct {
	Min int `key:"source_port_min" initial:"0" valid:"0..65535" reload:"yes" doc:"lowest UDP source port for upstream queries; 0 is any"`
	Max int `key:"source_port_max" initial:"0" valid:"0..65535" reload:"yes" doc:"highest UDP source port"`
}

// CacheConfig bounds the cache of forwarded answers.
type CacheConfig struct {
	Entries  int           `key:"cache_entries" default:"10000" doc:"maximum cached responses; -1 disables the cache"`
	Bytes    int           `key:"cache_bytes" default:"16777216" doc:"maximum cache size"`
	MaxTTL   time.Duration `key:"cache_max_ttl" default:"1h" doc:"maximum cache TTL"`
	MinTTL   time.Duration `key:"cache_min_ttl" initial:"0s" doc:"minimum cache TTL"`
	MaxNeg   time.Duration `key:"cache_max_negative_ttl" default:"15m" doc:"maximum TTL of cached negative responses"`
	StaleFor time.Duration `key:"cache_stale" initial:"24h" doc:"how long to serve expired responses while upstreams fail"`
	// StaleAfter is how long a client waits for upstreams before it is given an expired entry.
	StaleAfter time.Duration `default:"1.8s"`
}

// maxServers is the most upstreams for the same names. They are sorted for each query.
const maxServers = 256

// Validate reports what the tags cannot judge.
func (f *Config) Validate(bad func(string, ...any)) {
	if p := f.SourcePorts; (p.Min == 0) != (p.Max == 0) || p.Min > p.Max {
		bad("dns_config.source_port_min %d and source_port_max %d: give both, the lower one first", p.Min, p.Max)
	}
	if len(f.Upstreams) > maxServers {
		bad("recursors: %d are over the limit of %d", len(f.Upstreams), maxServers)
	}
	for _, s := range f.Upstreams {
		if _, err := ParseEndpoint(s); err != nil {
			bad("recursors: %w", err)
		}
	}
	for i, d := range f.Domains {
		if d.Domain == "" {
			bad("dns_config.upstreams[%d]: domain is missing", i)
			continue
		}
		if err := config.CheckName(d.Domain); err != nil {
			bad("dns_config.upstreams.%s: %w", d.Domain, err)
		}
		if len(d.Servers) > maxServers {
			bad("dns_config.upstreams.%s: %d servers are over the limit of %d", d.Domain, len(d.Servers), maxServers)
		}
		for _, s := range d.Servers {
			if _, err := ParseEndpoint(s); err != nil && (s != "#" || len(d.Servers) > 1) {
				bad("dns_config.upstreams.%s: %w", d.Domain, err)
			}
		}
	}
}
