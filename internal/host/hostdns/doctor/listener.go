package doctor

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/tailscale"
	"berth/internal/host/sockets"
	"berth/internal/problems"
)

// The examinations of the agent, at the addresses where programs query it.

// listening is the agent's substitute for listener: it knows its own addresses.
func (d *doctor) listening() {
	if d.isBlind() {
		return
	}
	var asked []netip.AddrPort
	if d.r.Mode != hostdns.Docker {
		asked = append(asked, d.o.Address)
	}
	servers := record.InstalledDockerServers(d.h, d.r)
	for _, a := range d.h.Addresses() { // a stopped Docker may have no bridge
		if len(servers) > 0 && a.Addr.String() == servers[0] {
			asked = append(asked, netip.AddrPortFrom(a.Addr, d.h.DNSPort()))
		}
	}
	for _, at := range asked {
		if !slices.ContainsFunc(d.list, func(s sockets.Socket) bool { return probe.Answers(s, at) }) {
			d.add(hostdns.Bad, "sudo berth doctor, which names the cause", "queries go to %s, where berth does not listen", at)
		}
	}
}

func (d *doctor) listener(ctx context.Context) {
	if d.responds(ctx) {
		d.selfTest(ctx)
	}
	d.installable(ctx)
}

func (d *doctor) responds(ctx context.Context) bool {
	at := d.o.Address
	if d.r != nil && d.r.Mode == hostdns.Docker && d.view == asProblems {
		return false // nothing on such a host queries that address
	}
	if s, ok := probe.Foreign(d.h, d.list, at); ok {
		who, stop := probe.Holder(ctx, d.h, s)
		d.add(hostdns.Bad, "`"+stop+"`; or give berth another address (addresses.dns, --address)", "%s is held by %s, not by berth", at, who)
		return false
	}
	why := probe.WhySilent(ctx, d.h)
	if err := probe.CheckListener(ctx, d.h, at, d.o.Target()); err != nil {
		fix := "start the agent: berth agent"
		if why != "" || d.view == asProblems { // which the agent has just listed
			fix = seeMessage
		}
		d.add(hostdns.Bad, fix, "%v", err)
		return false
	}
	if why != "" { // at other addresses; the agent reports it as a problem
		d.note("", "%s", why)
	}
	return true
}

// offlineLimit bounds the queries on a host that resolved no outside name at its installation either.
const offlineLimit = time.Second

func (d *doctor) selfTest(ctx context.Context) {
	at := d.o.Address
	external := d.hadExternal() || d.r == nil && probe.ExternalNow(ctx, d.h, d.o.TestName)
	limited := ctx
	if !external && d.view == asProblems {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, offlineLimit)
		defer cancel()
	}
	const catalogProbes = 2 // by UDP and TCP; those of outside names follow
	probes := probe.SelfTest(limited, at, d.o.Target(), external)
	if !probes[0].Ok && d.otherDomain(ctx) {
		return
	}
	for i, p := range probes {
		f := hostdns.Finding{Level: p.Level(), Text: "berth at " + at.String() + ", " + p.Name + ": " + p.Detail,
			Fix: "start the agent if `berth status` finds none; else see its log", Kind: problems.KindHostCatalog, Note: !p.Must}
		if i >= catalogProbes {
			f.Kind, f.Fix = problems.KindUpstreamsDown, d.upstreamsFix(ctx)
		}
		d.out = append(d.out, f)
	}
	if probes[0].Ok {
		d.hostLookup(ctx)
	}
}

// otherDomain reports whether the agent has another domain than the installation, and adds that finding.
func (d *doctor) otherDomain(ctx context.Context) bool {
	if d.r == nil || d.h.Domain == nil {
		return false
	}
	domain := strings.ToLower(strings.Trim(d.h.Domain(ctx), "."))
	if domain == "" || domain == d.o.Domain {
		return false
	}
	d.add(hostdns.Bad, reinstall+", then restart the containers that use short names",
		"the agent's domain is %s, but this host's resolver is set up for %s", domain, d.o.Domain)
	return true
}

// hadExternal reports whether the test name resolved at the installation.
func (d *doctor) hadExternal() bool { return d.r != nil && d.r.TestName == d.o.TestName }

// hostLookup resolves a catalog name as programs do: correct files do not prove that.
func (d *doctor) hostLookup(ctx context.Context) {
	if d.r == nil || d.r.Mode == hostdns.Docker {
		return
	}
	if fault := tailscale.Race(ctx, d.h, d.o.Domain); fault != "" {
		d.add(hostdns.Bad, reinstall, "%s", fault)
		return
	}
	name := hostdns.LocalName(d.o.Domain)
	if addrs, err := probe.Lookup(ctx, d.h, hostdns.Absolute(name)); err != nil { // no search domain's wildcard counts
		fix := d.reinstallForOwner()
		if tailscale.InFront(d.h) {
			fix = "Tailscale does not forward to berth. Restart tailscaled; or, if the tailnet overrides DNS servers, " +
				tailscale.Advice(d.o.Domain)
			if why, certain := tailscale.Obstacle(ctx, d.h); certain {
				fix = "Tailscale is the first server, and " + why + ": " + tailscale.Advice(d.o.Domain)
			}
		}
		d.add(hostdns.Bad, fix, "getaddrinfo %s: %v", name, err)
	} else {
		d.add(hostdns.Fine, "", "getaddrinfo %s: %s", name, addrs)
	}
}

// installable says why Install would refuse. Both ask the same plan, so that the doctor is not content with such a host.
func (d *doctor) installable(ctx context.Context) {
	if !errors.Is(d.noRecord, hostdns.ErrNotInstalled) || slices.ContainsFunc(d.out, hostdns.Finding.IsBad) {
		return
	}
	if err := install.Check(ctx, d.h, d.o, d.f); err != nil {
		d.add(hostdns.Bad, seeMessage, "berth host install would refuse: %v", err)
	}
}

func (d *doctor) standby(ctx context.Context) {
	switch {
	case d.r == nil:
	case !d.r.Wrote(hostdns.StandbyUnit):
		if install.UnitFor(ctx, d.h, d.o.Address, d.r, d.f) != nil {
			d.add(hostdns.Warn, reinstall, "the installation has no standby, so containers resolve nothing while the agent is down")
		}
	case !d.h.HasOwnAddr():
		d.out = append(d.out, hostdns.Finding{Level: hostdns.Bad, Kind: problems.KindContainerDNS, Fix: "systemctl restart " + hostdns.StandbyName,
			Text: "the loopback interface has lost " + hostdns.OwnAddr.String() + ", at which containers query berth"})
	case !record.StandbyRuns(d.h, d.r):
		d.add(hostdns.Bad, "systemctl restart "+hostdns.StandbyName,
			"%s is not running, so nothing would resolve without the agent", hostdns.StandbyName)
	default:
		d.add(hostdns.Fine, "", "%s answers while the agent does not", hostdns.StandbyName)
	}
}
