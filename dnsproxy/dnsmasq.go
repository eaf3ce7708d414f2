package dnsproxy

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"

	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/resolved"
	"berth/internal/dropin/dnsmasq"
)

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
	if vpn := resolved.ServersFor(s.links.inUse, "."); vpn != nil || name == "" {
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
