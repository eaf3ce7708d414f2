package dnsproxy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"

	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/internal/resolved"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/host/filewatch"
	"berth/internal/host/hostdns"
	hostrecord "berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
	"berth/internal/text/textfile"
)

// PrepareReload checks a new configuration and reads its hosts files. apply puts the configuration in force, except
// for the listen addresses, View, Remote, Logger and limits; it reads resolv.conf again and empties the caches.
func (s *Server) PrepareReload(cfg Config) (apply func(), err error) {
	cfg.Logger, cfg.View = s.log, s.view
	if err := cfg.fill(); err != nil {
		return nil, err
	}
	static, err := s.loadStatic(&cfg)
	if err != nil {
		return nil, fmt.Errorf("dns hosts files: %w", err)
	}
	return func() { s.apply(cfg, static) }, nil
}

func (s *Server) apply(cfg Config, static *resolve.Static) {
	s.reload.Lock()
	defer s.reload.Unlock()
	if s.config.Swap(&cfg).QueryLog != cfg.QueryLog {
		s.SetQueryLog(cfg.QueryLog, 1)
	}
	s.lookups.Switch(!cfg.NoLookups, time.Now())
	s.hostsErr.Store(nil)
	s.configure(&cfg, static)
	s.Purge("")
}

// HostsError says why the changed hosts files are not in force, or is nil. New would fail for the same reason.
func (s *Server) HostsError() error {
	if err := s.hostsErr.Load(); err != nil {
		return *err
	}
	return nil
}

// configure reads the host's resolver settings, hands the upstreams to the forwarder, without this
// server's own addresses, and replaces the settings. It reports whether the default upstreams changed.
func (s *Server) configure(c *Config, static *resolve.Static) bool {
	cfg := c.Forward
	s.links.inUse = s.readLinks(c)
	explicit := len(cfg.Upstreams) > 0
	var inherited []string
	if c.Dnsmasq != nil {
		inherited = s.dnsmasqUpstreams(c)
		explicit = explicit || len(c.Dnsmasq.Servers) > 0
		cfg.Upstreams = joinUpstreams(s.withoutSelf(cfg.Upstreams), inherited)
	} else if explicit || cfg.ResolvConf == "" {
		cfg.Upstreams = s.withoutSelf(cfg.Upstreams)
	} else if cfg.Upstreams = resolved.ServersFor(s.links.inUse, "."); cfg.Upstreams == nil {
		cfg.Upstreams = s.readResolvConf(cfg.ResolvConf)
	}
	// Recursors stand in for one another, and so do dnsmasq's servers. libc's do not.
	cfg.KeepOrder = cfg.DefaultPolicy && cfg.Policy == forward.PolicyFastest && !explicit && c.Dnsmasq == nil
	cfg.Domains = slices.Concat(cfg.Domains, dnsmasqGroups(c.Dnsmasq))
	for i := range cfg.Domains {
		cfg.Domains[i].Servers = s.withoutSelf(cfg.Domains[i].Servers)
	}
	set := resolve.NewSettings(&resolve.Options{
		Datacenter: c.Datacenter, Node: c.NodeName, Self: c.AdvertiseAddr, Zone: resolve.Zone(c.Zone), Static: static,
		Forward: c.Forward, Routes: cfg, Explicit: explicit, Inherited: len(inherited) > 0,
		Search: searchDomains(cfg.ResolvConf), Links: s.links.inUse,
	})
	changed := s.forwarder.Configure(set.Routes, c.Cache)
	s.resolver.Configure(set)
	s.setAccess(c)
	return changed
}

// readResolvConf reads the upstreams in a resolv.conf. If the file cannot be read, the upstreams stay as they are.
func (s *Server) readResolvConf(name string) []string {
	data, err := readFile(hostrecord.UpstreamsOrCopy(name), dnsmasq.MaxResolvConf)
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			s.log.Warn("reading upstreams failed, keeping those known", "file", name, "err", err)
		}
		return s.forwarder.Upstreams()
	}
	list := withoutTailscale(name, s.withoutSelf(withoutOwnAddr(new(hostdns.Host), name, nameservers(data))))
	if len(list) == 0 && len(nameservers(data)) > 0 {
		// A container's resolv.conf still names berth after `host uninstall`.
		list = withoutTailscale(name, s.withoutSelf(s.forwarder.Upstreams()))
	}
	if len(list) == 0 {
		s.log.Warn("no upstream but this host: names outside the catalog get SERVFAIL", "file", name)
	}
	return list
}

// searchDomains returns the host's search list. The last search or domain line counts.
func searchDomains(resolvConf string) []string {
	data, _ := readFile(hostrecord.SearchFile(resolvConf), dnsmasq.MaxResolvConf) // no file, no search list
	return resolvconf.Parse(data).Search
}

// maxNameservers is how many nameserver lines count; the C library uses three.
const maxNameservers = 64

// nameservers are the IP addresses in the nameserver lines of a resolv.conf.
func nameservers(data []byte) []string {
	var out []string
	for _, ip := range resolvconf.Parse(data).Servers {
		if len(out) < maxNameservers && !strings.ContainsFunc(ip.Zone(), invalidInZone) {
			out = append(out, netip.AddrPortFrom(ip, 53).String())
		}
	}
	return out
}

// invalidInZone reports whether r makes an IPv6 zone unusable. netip accepts any text as a zone, but
// forward.ParseEndpoint reads a port after "#" and a source address after "@".
func invalidInZone(r rune) bool { return r == '#' || r == '@' || unicode.IsControl(r) }

// withoutSelf drops the addresses of this server: a question sent there would come back.
func (s *Server) withoutSelf(upstreams []string) []string {
	return slices.DeleteFunc(slices.Clone(upstreams), func(text string) bool {
		e, err := forward.ParseEndpoint(text)
		own := err == nil && s.listeners.has(e.AddrPort)
		if own {
			s.log.Debug("upstream is this server, left out", "upstream", text)
		}
		return own
	})
}

// files are the paths that the configuration names.
func (s *Server) files() []string {
	cfg := s.config.Load()
	paths := slices.Clone(cfg.Static.HostsFiles)
	if cfg.Dnsmasq != nil {
		paths = append(paths, cfg.Dnsmasq.HostsFiles...)
	}
	if cfg.Forward.ResolvConf != "" {
		paths = append(paths, cfg.Forward.ResolvConf, hostrecord.SearchFile(cfg.Forward.ResolvConf))
	}
	return paths
}

// watchFiles reads hosts files and resolv.conf again when they change, until ctx ends.
func (s *Server) watchFiles(ctx context.Context) error {
	filewatch.Watcher{
		Paths: func() []string {
			if hostrecord.BypassesResolved(s.config.Load().Forward.ResolvConf) {
				return append(s.files(), resolved.Dir+"/resolv.conf")
			}
			return s.files()
		},
		Look: func() {
			if now := s.sourcesStamp(); now != s.filesRead || s.linksChanged() {
				s.filesRead = now
				s.filesChanged()
			}
		},
		Settle: 200 * time.Millisecond, Poll: 5 * time.Second,
	}.Run(ctx)
	return nil
}

// filesChanged reads hosts files and resolv.conf again. What cannot be read stays as it was.
func (s *Server) filesChanged() {
	s.reload.Lock()
	defer s.reload.Unlock()
	cfg := s.config.Load()
	static, err := s.loadStatic(cfg)
	if s.hostsErr.Store(&err); err != nil {
		s.log.Warn("reading hosts files failed, keeping the entries known", "err", err)
		static = s.resolver.Settings().Static
	}
	if s.configure(cfg, static) {
		s.log.Info("upstreams changed", "upstreams", s.forwarder.Upstreams())
	}
	s.Purge("")
}

// fingerprint changes when one of the files, or a file of a directory among them, does.
func fingerprint(paths []string) string { return filewatch.Stamp(hostsFiles(paths)...) }

func readFile(name string, limit int64) ([]byte, error) {
	data, err := dnsmasq.ReadFile(name, limit)
	return textfile.PlainSpaces(textfile.Clean(data)), err
}
