package standby

import (
	"errors"
	"log/slog"
	"net/netip"
	"slices"

	"berth/dnsproxy"
	"berth/dnsproxy/forward"
	"berth/internal/datadir"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/sockets"
)

// Rules are what it takes to answer outside names as an agent did. The names of the fields, also of nested ones, are the
// stored format.
type Rules struct {
	Version uint64

	Addrs      []string // that the agent had bound
	Datacenter string
	Zone       dnsproxy.ZoneConfig
	Forward    forward.Config
	Static     dnsproxy.StaticConfig
	Cache      forward.CacheConfig
	Access     dnsproxy.AccessConfig
	Limits     dnsproxy.Limits
	Dnsmasq    *DnsmasqRules `json:",omitempty"`

	// Services are sorted, and in lower case. Other short names are the site's.
	Services []string
	// Hosts are the complete names of containers, such as "*.apps.internal.". Live ones come first.
	Hosts []string `json:",omitempty"`
	// LabelHosts are those of them that come from proxy labels.
	LabelHosts []string `json:",omitempty"`
	// Domains are those of `berth domain`.
	Domains []string `json:",omitempty"`
}

// DnsmasqRules name dnsmasq's files, which are too large to copy. Their servers stand in if the files cannot be loaded.
type DnsmasqRules struct {
	Paths     []string
	Port      int  // see dnsmasq.Agent
	Recursors bool // likewise
	Servers   []string
	Domains   []forward.DomainConfig
}

// NewRules takes the rules from the configuration of a working agent. files has the first three fields.
func NewRules(c dnsproxy.Config, files DnsmasqRules) Rules {
	r := Rules{
		Version: datadir.Standby.Version, Datacenter: c.Datacenter,
		Zone: c.Zone, Forward: c.Forward, Static: c.Static, Cache: c.Cache, Access: c.Access, Limits: c.Limits,
	}
	if c.Dnsmasq != nil {
		files.Servers = c.Dnsmasq.Servers
		for domain, servers := range c.Dnsmasq.Forwarded() {
			files.Domains = append(files.Domains, forward.DomainConfig{Domain: domain, Servers: servers})
		}
		r.Dnsmasq = &files
	}
	return r
}

func loadRules(file datadir.File, log *slog.Logger) (Rules, bool) {
	r, ok, _ := datadir.LoadJSON[Rules](file, log) // it is never refused
	return r, ok
}

// newServer completes base. What made the agent fail may also be in a file that the rules name, and they may be of another
// release, so it does with less until a server starts.
func (r Rules) newServer(base dnsproxy.Config) (server *dnsproxy.Server, err error) {
	base.Remote, base.Domains = noRemote{}, r.domains
	var choices []dnsproxy.Config
	if r.Version != 0 {
		whole := base
		whole.Datacenter, whole.Zone, whole.Forward, whole.Static = r.Datacenter, r.Zone, r.Forward, r.Static
		whole.Cache, whole.Access, whole.Limits = r.Cache, r.Access, r.Limits
		noFiles := whole
		noFiles.Static.HostsFiles = nil
		if d := r.Dnsmasq; d != nil {
			whole.Dnsmasq = d.load(r.Zone)
			noFiles.Dnsmasq = &dnsmasq.Config{Servers: d.Servers}
			noFiles.Forward.Domains = slices.Concat(r.Forward.Domains, d.Domains)
		}
		if r.Dnsmasq == nil || whole.Dnsmasq != nil {
			choices = append(choices, whole)
		}
		choices = append(choices, noFiles)
	}
	base.Forward = forward.Config{ResolvConf: record.StandbyUpstreams(), StopRebind: forward.RebindOff}
	var errs []error
	for _, c := range append(choices, base) {
		if server, err = dnsproxy.New(c); err == nil {
			if errs != nil {
				base.Logger.Warn("not all of the agent's forwarding rules can be used", "err", errors.Join(errs...))
			}
			return server, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// load returns nil if the files have an error, which the agent's log names.
func (d *DnsmasqRules) load(zone dnsproxy.ZoneConfig) *dnsmasq.Config {
	conf, _ := dnsmasq.Load(d.Paths, dnsmasq.Agent{
		Domains: []string{zone.Domain, zone.AltDomain}, Port: d.Port, Recursors: d.Recursors, IsOwn: sockets.IsHost,
		// This process would have to answer the lookup itself.
		Lookup: func(string) ([]netip.Addr, error) { return nil, errors.ErrUnsupported },
	})
	if conf != nil {
		conf.Listen = dnsmasq.Listen{} // Rules.Addrs has the result
	}
	return conf
}
