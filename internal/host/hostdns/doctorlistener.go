package hostdns

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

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
	if d.r.Mode != Docker {
		asked = append(asked, d.o.Address)
	}
	servers := d.h.installedDockerServers(d.r)
	for _, a := range d.h.addrs() { // a stopped Docker may have no bridge
		if len(servers) > 0 && a.Addr.String() == servers[0] {
			asked = append(asked, netip.AddrPortFrom(a.Addr, d.h.port()))
		}
	}
	for _, at := range asked {
		if !slices.ContainsFunc(d.list, func(s sockets.Socket) bool { return answers(s, at) }) {
			d.add(bad, "sudo berth doctor, which names the cause", "queries go to %s, where berth does not listen", at)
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
	if d.r != nil && d.r.Mode == Docker && d.view == asProblems {
		return false // nothing on such a host queries that address
	}
	if s, ok := d.h.foreign(d.list, at); ok {
		who, stop := d.h.holder(ctx, s)
		d.add(bad, "`"+stop+"`; or give berth another address (addresses.dns, --address)", "%s is held by %s, not by berth", at, who)
		return false
	}
	why := d.h.whySilent(ctx)
	if err := d.h.checkListener(ctx, at, d.o.target()); err != nil {
		fix := "start the agent: berth agent"
		if why != "" || d.view == asProblems { // which the agent has just listed
			fix = seeMessage
		}
		d.add(bad, fix, "%v", err)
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
	external := d.hadExternal() || d.r == nil && d.h.externalNow(ctx, d.o.TestName)
	limited := ctx
	if !external && d.view == asProblems {
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeout(ctx, offlineLimit)
		defer cancel()
	}
	const catalogProbes = 2 // by UDP and TCP; those of outside names follow
	probes := selfTest(limited, at, d.o.target(), external)
	for i, p := range probes {
		f := finding{level: p.level(), text: "berth at " + at.String() + ", " + p.name + ": " + p.detail,
			fix: "start the agent if `berth status` finds none; else see its log", kind: problems.KindHostCatalog, note: !p.must}
		if i >= catalogProbes {
			f.kind, f.fix = problems.KindUpstreamsDown, d.upstreamsFix(ctx)
		}
		d.out = append(d.out, f)
	}
	if probes[0].ok {
		d.hostLookup(ctx)
	}
}

// hadExternal reports whether the test name resolved at the installation.
func (d *doctor) hadExternal() bool { return d.r != nil && d.r.TestName == d.o.TestName }

// hostLookup resolves a catalog name as programs do: correct files do not prove that.
func (d *doctor) hostLookup(ctx context.Context) {
	if d.r == nil || d.r.Mode == Docker {
		return
	}
	name := localName(d.o.Domain)
	if addrs, err := d.h.lookup(ctx, name); err != nil {
		d.add(bad, d.reinstallForOwner(), "getaddrinfo %s: %v", name, err)
	} else {
		d.add(fine, "", "getaddrinfo %s: %s", name, addrs)
	}
}

// installable says why Install would refuse. Both ask the same plan, so that the doctor is not content with such a host.
func (d *doctor) installable(ctx context.Context) {
	if !errors.Is(d.noRecord, errNotInstalled) || slices.ContainsFunc(d.out, finding.isBad) {
		return
	}
	if err := d.h.checkInstallable(ctx, d.o, d.f); err != nil {
		d.add(bad, seeMessage, "berth host install would refuse: %v", err)
	}
}
