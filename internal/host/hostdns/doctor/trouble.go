package doctor

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/runner"
	"berth/internal/host/sockets"
	"berth/internal/problems"
)

// The doctor's findings as entries of the list of problems.

// Findings are the faults that the agent can find in the installation: often, without root, programs or queries.
// listening are its DNS addresses.
func Findings(h *hostdns.Host, listening []string) []problems.Finding {
	r, err := record.Load(h)
	if err != nil || r.Phase != record.PhaseInstalled {
		return nil
	}
	passive := *h
	passive.Run = noPrograms{h.Runner()}
	d, err := newDoctor(&passive, install.Options{}, inAgent, r, nil)
	if err != nil {
		return nil
	}
	for _, text := range listening {
		at, _ := netip.ParseAddrPort(text)
		d.list = append(d.list, sockets.Socket{Addr: at})
	}
	return asFindings(d.examineAll(context.Background()))
}

// noPrograms runs none.
type noPrograms struct{ runner.Runner }

func (noPrograms) Run(context.Context, string, ...string) (string, error) {
	return "", errors.ErrUnsupported
}

// Diagnose returns the faults that Doctor would print, if the agent with the HTTP port api is this host's resolver. When
// ctx ends, it returns those of the examinations that were finished.
func Diagnose(ctx context.Context, h *hostdns.Host, api uint16) []problems.Finding {
	r, noRecord := settledRecord(ctx, h)
	if _, forContainers := probe.ContainerDNS(h); r == nil && !forContainers {
		return nil
	}
	d, err := newDoctor(h, install.Options{}, asProblems, r, noRecord)
	if err != nil {
		return nil
	}
	d.list = probe.DNSSockets(ctx, h, d.o.Address.Port(), d.o.Domain)
	switch {
	case !d.concerns(api):
		return nil
	case r == nil: // the administrator has pointed containers at berth
		d.bridges(ctx)
		if ctx.Err() != nil {
			return nil
		}
		return asFindings(d.out)
	}
	return asFindings(d.examineAll(ctx))
}

// concerns reports whether the installation is that of the agent with the HTTP port api, and not of a second agent on this
// host. The port may also be a tunnel to another host.
func (d *doctor) concerns(api uint16) bool {
	owners := func(list []sockets.Socket) (all []sockets.Process) {
		for _, s := range list {
			all = append(all, s.Owners...)
		}
		return all
	}
	agent := owners(sockets.Listening(d.h.Root, api))
	if agent == nil { // a Unix socket, or another user's process
		return true
	}
	resolvers := slices.DeleteFunc(owners(d.list), func(p sockets.Process) bool { return !d.h.IsBerth(p) })
	return slices.ContainsFunc(agent, func(p sockets.Process) bool {
		return d.h.IsBerth(p) && (len(resolvers) == 0 || slices.Contains(resolvers, p))
	})
}

func asFindings(list []hostdns.Finding) (faults []problems.Finding) {
	for _, f := range list {
		if f.Level == hostdns.Fine || f.Note {
			continue
		}
		fault := problems.Finding{Kind: f.Kind, Why: f.Text}
		if f.Fix != "" && f.Fix != seeMessage {
			fault.Remedy = problems.OnThatHost + f.Fix
		}
		faults = append(faults, fault)
	}
	return faults
}

// UsesAgent reports whether the host's own programs resolve names through the agent with these DNS addresses.
func UsesAgent(h *hostdns.Host, listening []string) bool {
	r, err := record.Load(h)
	return err == nil && r.Phase == record.PhaseInstalled && r.Mode != hostdns.Docker &&
		!slices.ContainsFunc(Findings(h, listening), func(f problems.Finding) bool { return f.Kind == problems.KindHostDNS })
}
