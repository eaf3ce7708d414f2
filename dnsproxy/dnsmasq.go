package dnsproxy

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"

	"berth/dnsproxy/forward"
	"berth/internal/dropin/dnsmasq"
)

// dnsmasqRoutes says what is left of dnsmasq's servers without this server's own addresses.
type dnsmasqRoutes struct {
	groups      []forward.DomainConfig
	hasDefaults bool // its files give default upstreams
	noUpstreams bool // nothing gives any, nor will
}

// ignores reports whether dnsmasq would pass over a rule. It drops a server that is dnsmasq itself,
// and prefers a server to "local" for the same pattern, so also for all names.
func (r *dnsmasqRoutes) ignores(m dnsmasq.Match) bool {
	return m.Action == dnsmasq.Forward && len(r.groups[m.Group].Servers) == 0 ||
		m.Action == dnsmasq.Local && m.Any && r.hasDefaults
}

// loadStatic reads the hosts files, and builds the static data of berth's and dnsmasq's options.
func (s *Server) loadStatic(c *Config) (*staticData, error) {
	hosts, err := s.readHosts(c.Static.HostsFiles)
	if err != nil {
		return nil, err
	}
	static := newStatic(&c.Static, hosts)
	if c.Dnsmasq != nil {
		if hosts, err = s.readHosts(c.Dnsmasq.HostsFiles); err != nil {
			return nil, err
		}
		static.dnsmasq = newDnsmasqZone(c.Dnsmasq, hosts)
	}
	return static, nil
}

// sourcesStamp changes when a file does, or an interface that has a name in DNS.
func (s *Server) sourcesStamp() string {
	stamp := fingerprint(s.files())
	if c := s.config.Load().Dnsmasq; c != nil && c.UsesInterfaces() {
		stamp += fmt.Sprint(dnsmasq.HostAddrs())
	}
	return stamp
}

// dnsmasqUpstreams returns the default upstreams of dnsmasq's files. Unlike recursors, its server
// lines add to resolv.conf. If that cannot be read, its servers stay as they are.
func (s *Server) dnsmasqUpstreams(c *Config) []string {
	name := c.Forward.ResolvConf
	if vpn := serversFor(s.links.inUse, "."); vpn != nil || name == "" {
		s.fromResolvConf = vpn
	} else if data, err := readFile(name, dnsmasq.MaxResolvConf); err == nil {
		s.fromResolvConf = nameservers(data)
	} else if !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("reading upstreams failed, keeping those known", "file", name, "err", err)
	}
	list := s.withoutSelf(slices.Concat(c.Dnsmasq.Servers, s.fromResolvConf))
	if name != "" && len(list)+len(c.Forward.Upstreams) == 0 {
		s.log.Warn("no upstream but this host: names outside the catalog get SERVFAIL", "file", name)
	}
	return list
}

// joinUpstreams returns the servers of both lists, each once however it is spelt.
func joinUpstreams(first, second []string) (out []string) {
	for _, text := range slices.Concat(first, second) {
		if e, err := forward.ParseEndpoint(text); err == nil && !slices.Contains(out, e.String()) {
			out = append(out, e.String())
		}
	}
	return out
}

// dnsmasqGroups returns the upstreams for single domains. Their rules follow those of berth's own.
func dnsmasqGroups(c *dnsmasq.Config) (groups []forward.DomainConfig) {
	if c == nil {
		return nil
	}
	for _, g := range c.Groups {
		label := strings.TrimSpace(g.Pattern + " (dnsmasq)") // for statistics
		groups = append(groups, forward.DomainConfig{Domain: label, Servers: g.Servers})
	}
	return groups
}

// defaultAllow returns the networks that may ask unless allow_from is set.
func (c *Config) defaultAllow() []netip.Prefix {
	if c.Dnsmasq == nil || !c.Dnsmasq.Listen.LocalOnly {
		return localNets()
	}
	nets := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("fe80::/10")}
	for _, a := range dnsmasq.HostAddrs() {
		if subnet := a.Prefix.Masked(); !slices.Contains(nets, subnet) {
			nets = append(nets, subnet)
		}
	}
	return nets
}
