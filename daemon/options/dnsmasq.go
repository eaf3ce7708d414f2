package options

import (
	"cmp"
	"context"
	"flag"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"berth/dnsproxy/forward"
	"berth/internal/dropin/dnsmasq"
)

// dnsmasqFiles names dnsmasq's configuration.
type dnsmasqFiles struct {
	Paths []string `key:"dnsmasq_conf" flag:"dnsmasq-conf" reload:"yes" doc:"dnsmasq configuration file or directory, repeatable; see docs/reference/migration-dnsmasq.md"`
}

// DnsmasqFlag defines the agent's -dnsmasq-conf on fs.
func (s *Sources) DnsmasqFlag(fs *flag.FlagSet) {
	all := flag.NewFlagSet("", flag.ContinueOnError)
	table().Flags(all, &s.Sources, "flag")
	f := all.Lookup("dnsmasq-conf")
	fs.Var(f.Value, f.Name, f.Usage)
}

// uncapped stands for dnsmasq's lack of a limit on TTLs.
const uncapped = 7 * 24 * time.Hour

// dnsmasq reads dnsmasq's files. They set only what the user's own keys leave open.
func (l *loader) dnsmasq() {
	if len(l.Dnsmasq.Paths) == 0 {
		return
	}
	conf, problems := dnsmasq.Load(l.Dnsmasq.Paths, l.dnsmasqAgent())
	if conf == nil {
		l.problems = append(l.problems, problems...)
		return
	}
	l.warnings = append(l.warnings, conf.Warnings...)
	l.Files, l.stamps = append(l.Files, conf.Files...), append(l.stamps, conf.Stamps...)
	l.DNS.Dnsmasq = conf
	l.dnsmasqForwarding(conf)
	l.dnsmasqTuning(conf.Tuning)
	l.dnsmasqListeners(&conf.Listen)
}

func (l *loader) dnsmasqAgent() dnsmasq.Agent {
	own, _ := l.sources.Host.Interfaces() // without them, loopback addresses still count
	a := dnsmasq.Agent{
		Domains:   []string{l.DNS.Zone.Domain, l.DNS.Zone.AltDomain},
		Port:      cmp.Or(l.Ports.DNS, defaultDNSPort),
		Recursors: l.given.Has("recursors"),
		IsOwn: func(ip netip.Addr) bool {
			return ip == l.Addrs.Advertise || slices.Contains(l.Addrs.Client, ip) ||
				slices.ContainsFunc(own, func(a HostAddr) bool { return a.Addr == ip })
		},
	}
	a.Hostname, _ = l.sources.Host.Hostname() // only the default target of MX records
	if !l.sources.lenient {
		a.Lookup = func(host string) ([]netip.Addr, error) {
			ctx, cancel := context.WithTimeout(context.Background(), recursorLookupTimeout)
			defer cancel()
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		}
	}
	return a
}

// unlessGiven sets an option that the user has not set.
func unlessGiven[T any](l *loader, key string, option *T, value T) {
	if !l.given.Has(key) {
		*option = value
	}
}

// dnsmasqForwarding replaces those of berth's defaults that would change dnsmasq's responses. Where
// a key of the user decides, it turns the directive off.
func (l *loader) dnsmasqForwarding(conf *dnsmasq.Config) {
	const typeANY = 255
	f := &l.DNS.Forward
	unlessGiven(l, "dns_config.resolv_conf", &f.ResolvConf, conf.ResolvFile)
	unlessGiven(l, "dns_config.bogus_priv", &f.NoBogusPriv, !conf.BogusPriv)
	unlessGiven(l, "dns_config.forward_any", &f.ForwardANY, !slices.Contains(conf.FilterTypes, typeANY))
	// dnsproxy applies dnsmasq's own versions of these two.
	unlessGiven(l, "dns_config.domain_needed", &f.NoDomainNeeded, true)
	unlessGiven(l, "dns_config.stop_rebind", &f.StopRebind, forward.RebindOff)
	if l.given.Has("dns_config.domain_needed") {
		conf.DomainNeeded = false
	}
	if l.given.Chosen("dns_config.stop_rebind") {
		conf.Filter.StopRebind = false
	}
	isAAAA := func(qtype uint16) bool { return qtype == dnsmasq.TypeAAAA }
	unlessGiven(l, "dns_config.filter_aaaa", &f.FilterAAAA, slices.ContainsFunc(conf.FilterTypes, isAAAA))
	conf.FilterTypes = slices.DeleteFunc(conf.FilterTypes, isAAAA)
}

func (l *loader) dnsmasqTuning(t dnsmasq.Tuning) {
	f, cache, limits := &l.DNS.Forward, &l.DNS.Cache, &l.DNS.Limits
	if t.StrictOrder {
		unlessGiven(l, "dns_config.recursor_strategy", &f.Policy, forward.PolicySequential)
	} else if t.AllServers {
		unlessGiven(l, "dns_config.recursor_strategy", &f.Policy, forward.PolicyAll)
	}
	if f.SourcePorts == (forward.PortRange{}) && t.MinPort+t.MaxPort > 0 {
		f.SourcePorts = forward.PortRange{Min: cmp.Or(t.MinPort, 1024), Max: cmp.Or(t.MaxPort, 65535)}
	}
	if t.NoNegCache { // 0 would mean the default
		unlessGiven(l, "dns_config.cache_max_negative_ttl", &cache.MaxNeg, time.Millisecond)
	}
	unlessGiven(l, "dns_config.log_queries", &l.DNS.QueryLog, t.LogQueries)
	unlessGiven(l, "dns_config.cache_entries", &cache.Entries, cmp.Or(t.CacheSize, cache.Entries))
	unlessGiven(l, "dns_config.cache_min_ttl", &cache.MinTTL, t.MinTTL)
	unlessGiven(l, "dns_config.cache_max_ttl", &cache.MaxTTL, cmp.Or(t.MaxTTL, uncapped))
	unlessGiven(l, "dns_config.cache_stale", &cache.StaleFor, cmp.Or(t.Stale, cache.StaleFor))
	unlessGiven(l, "dns_config.max_concurrent", &limits.Concurrent, cmp.Or(t.ForwardMax, limits.Concurrent))
	unlessGiven(l, "dns_config.max_tcp_connections", &limits.TCPConns, cmp.Or(t.MaxTCP, limits.TCPConns))
}

// dnsmasqListeners puts dnsmasq's listeners in the place of berth's default ones on port 53.
func (l *loader) dnsmasqListeners(listen *dnsmasq.Listen) {
	a := &l.Addrs
	if !l.usesDnsmasqListeners(listen) {
		listen.Port = 0
		return
	}
	a.DNSOptional, a.DNSDenied = nil, false
	own, _ := l.sources.Host.Interfaces() // dnsproxy looks again when it binds
	var host []dnsmasq.InterfaceAddr
	for _, h := range own {
		prefix := netip.PrefixFrom(h.Addr, h.Addr.BitLen())
		host = append(host, dnsmasq.InterfaceAddr{Name: h.Interface, Prefix: prefix})
	}
	for _, addr := range listen.Addrs(host) {
		if !slices.Contains(a.DNS, addr) {
			a.DNS = append(a.DNS, addr)
			l.dnsmasqAddrs = append(l.dnsmasqAddrs, addr)
		}
	}
}

func (l *loader) usesDnsmasqListeners(listen *dnsmasq.Listen) bool {
	switch port := l.Ports.DNS; {
	case port == 0, port != listen.Port && listen.ForwardsToAgent:
		// A port to which the files forward was Consul's, and says nothing about dnsmasq's.
		return listen.Given || !l.Dev
	case port == listen.Port:
		return listen.Given && !l.given.Has("addresses.dns")
	case listen.Given:
		l.warn("ports.dns is set, so berth does not listen where dnsmasq's files say: " +
			"remove it to answer there and on port 8600")
	}
	return false
}

// shareDnsmasq corrects what share has given dnsproxy.
func (l *loader) shareDnsmasq() {
	d := &l.DNS
	if d.Dnsmasq == nil {
		return
	}
	unlessGiven(l, "dns_config.bogus_priv", &d.Forward.StrictBogusPriv, d.Dnsmasq.BogusPriv)
	// dnsproxy follows these as the interfaces come and go.
	followed := func(addr string) bool { return slices.Contains(l.dnsmasqAddrs, addr) }
	d.Addrs = slices.DeleteFunc(slices.Clone(d.Addrs), followed)
}

// dnsmasqChanged reports whether dnsmasq's files differ in what a reload applies, and in what
// needs a restart.
func (c *Config) dnsmasqChanged(next *Config) (reload, restart bool) {
	type fixed struct {
		listen             dnsmasq.Listen
		forwardMax, maxTCP int
	}
	split := func(conf *dnsmasq.Config) (rest dnsmasq.Config, f fixed) {
		if conf == nil {
			return rest, f
		}
		rest = *conf
		if conf.Listen.Port != 0 {
			f.listen = conf.Listen
			f.listen.Given, f.listen.LocalOnly, f.listen.ForwardsToAgent = false, false, false
		}
		f.forwardMax, f.maxTCP = conf.Tuning.ForwardMax, conf.Tuning.MaxTCP
		rest.Listen = dnsmasq.Listen{LocalOnly: conf.Listen.LocalOnly}
		rest.Files, rest.Stamps, rest.Warnings, rest.Tuning.ForwardMax, rest.Tuning.MaxTCP = nil, nil, nil, 0, 0
		return rest, f
	}
	oldRest, oldFixed := split(c.DNS.Dnsmasq)
	newRest, newFixed := split(next.DNS.Dnsmasq)
	return !reflect.DeepEqual(oldRest, newRest), !reflect.DeepEqual(oldFixed, newFixed)
}
