package install

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/backoff"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/resolvconf"
	"berth/internal/host/sockets"
)

// resolution is a look-up and its result.
type resolution struct {
	name   string // a host name, or an address for a reverse look-up
	zone   bool   // name is a search domain, which need not have an address
	result string // "": it does not resolve
}

// cloudNames are resolved, never contacted. A cloud's agents fail without them.
var cloudNames = []string{"metadata.google.internal.", "instance-data"}

// maxServiceNames bounds the short names in a baseline.
const maxServiceNames = 20

func isAddress(s string) bool {
	_, err := netip.ParseAddr(s)
	return err == nil
}

// isHostName excludes what getent would take for an option.
func isHostName(s string) bool {
	return resolvconf.ValidDomain(strings.TrimSuffix(s, ".")) && s[0] != '-'
}

// takeBaseline samples what the host resolves now. DNS cannot list that, so it tries the names
// that the host's configuration suggests. Those of --compare are included even without a result.
func (p *plan) takeBaseline(ctx context.Context) []resolution {
	if p.o.Mode == hostdns.Docker || p.o.DryRun {
		return nil
	}
	first := netip.AddrFrom4([4]byte{127, 0, 0, 1}) // libc's default
	if len(p.f.Conf.Servers) > 0 {
		first = p.f.Conf.Servers[0]
	}
	self := probe.IsBerthFor(p.h, sockets.Listening(p.h.Root, p.h.DNSPort()), probe.ContainerServer{IP: first, ViaHost: true})
	if self || len(p.f.Conf.Servers) > 0 && first == p.o.Address.Addr() {
		p.note("what a former server at " + first.String() + " resolved cannot be " +
			"compared: name what must resolve with --compare")
	}
	if self {
		return lookups(p.o.Compare)
	}
	services := p.o.Services[:min(len(p.o.Services), maxServiceNames)]
	names := slices.Concat(p.o.Compare, cloudNames, services)
	if hostname, err := os.ReadFile(p.h.Path("/proc/sys/kernel/hostname")); err == nil {
		names = append(names, strings.TrimSpace(string(hostname)))
	}
	var zones []resolution
	for _, d := range hostdns.WithoutOwn(p.f.Conf.Domains(), p.o.Domain) {
		names = append(names, hostdns.Absolute(d))
		zones = append(zones, resolution{name: d, zone: true})
	}
	addrs := slices.Concat(p.f.Conf.Servers, resolvconf.Read(p.h.Path(hostdns.ResolvedReal)).Servers)
	for _, a := range p.h.Addresses() {
		addrs = append(addrs, a.Addr)
	}
	for _, ip := range addrs {
		if ip.IsGlobalUnicast() {
			names = append(names, ip.String())
		}
	}
	found := resolveAll(ctx, p.h, append(lookups(names), zones...))
	var targets []string // reverse look-ups reveal real names of the LAN
	for _, r := range found {
		if isAddress(r.name) && !slices.Contains(names, r.result) {
			targets = append(targets, r.result)
		}
	}
	found = append(found, resolveAll(ctx, p.h, lookups(targets))...)
	return slices.DeleteFunc(found, func(r resolution) bool {
		return r.result == "" && (r.zone || !slices.Contains(p.o.Compare, r.name))
	})
}

func lookups(names []string) (list []resolution) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if isAddress(name) || isHostName(name) {
			list = append(list, resolution{name: name})
		}
	}
	return list
}

// resolveAll returns list with the present results.
func resolveAll(ctx context.Context, h *hostdns.Host, list []resolution) []resolution {
	ctx, cancel := context.WithTimeout(ctx, probe.AskLimit)
	defer cancel()
	return hostdns.InParallel(list, func(r resolution) resolution {
		switch {
		case r.zone:
			r.result = probe.LookupZone(ctx, h, r.name)
		case isAddress(r.name):
			r.result = probe.LookupAddress(ctx, h, r.name)
		default:
			r.result, _ = probe.Lookup(ctx, h, r.name) // a failure is a result
		}
		return r
	})
}

// compare fails if something in the baseline still does not resolve after the settle time. Other
// addresses are only reported: load balancers rotate theirs, and --search first shadows names.
func (p *plan) compare(ctx context.Context) error {
	end := time.Now().Add(p.h.SettleTime())
	for pending := p.baseline; ; {
		var lost []resolution
		for i, now := range resolveAll(ctx, p.h, pending) {
			switch before := pending[i]; {
			case now.result == "", before.result == probe.ZoneHasSOA && now.result != probe.ZoneHasSOA:
				lost = append(lost, before)
			case before.result == "":
				p.h.ReportStep(hostdns.Fine, "resolves: %s", now)
			case now.zone || isAddress(now.name) || overlap(before.result, now.result):
				p.h.ReportStep(hostdns.Fine, "still resolves: %s", now)
			default:
				p.h.ReportStep(hostdns.Warn, "%s is now %s%s", before, now.result, p.shadowHint(now.name))
			}
		}
		if len(lost) == 0 {
			return nil
		}
		if time.Now().After(end) {
			if i := slices.IndexFunc(lost, func(r resolution) bool { return r.result == "" }); i >= 0 {
				return fmt.Errorf("--compare %s does not resolve through berth: add it to the agent's "+
					"dns_config.static, or its server to dns_config.upstreams", lost[i].name)
			}
			return fmt.Errorf("the host resolved %v before, but not through berth: name the server for "+
				"that in the agent's dns_config.upstreams, or check its recursors, local_zones and "+
				"stop_rebind", lost)
		}
		if err := backoff.Sleep(ctx, 200*time.Millisecond); err != nil {
			return err
		}
		pending = lost
	}
}

func (r resolution) String() string {
	if r.zone {
		return "search domain " + r.name
	}
	return r.name + " (" + r.result + ")"
}

func (p *plan) shadowHint(name string) string {
	if p.o.Search == hostdns.First && !p.o.Link && !p.o.searchedLater && slices.Contains(p.o.Services, name) {
		return ", the service; with --search last your own domain wins"
	}
	return ""
}

// overlap reports whether two lists of addresses share one.
func overlap(a, b string) bool {
	inB := func(addr string) bool { return slices.Contains(strings.Fields(b), addr) }
	return slices.ContainsFunc(strings.Fields(a), inB)
}
