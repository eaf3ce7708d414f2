package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"berth/internal/backoff"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/sockets"
	plaintext "berth/internal/text/plain"
)

// grant lets the agent bind those of the plan's addresses that it has left to a program that is
// stopped now. After revoke it keeps them only if the installation is recorded.
func (p *plan) grant(ctx context.Context) (revoke func(), err error) {
	h := p.h
	wanted := p.listeners()
	if p.o.Docker && p.o.Bridge == hostdns.OwnAddr && p.f.Docker0.IsValid() {
		wanted = append(wanted, netip.AddrPortFrom(p.f.Docker0, h.DNSPort()))
	}
	addrs := plaintext.Each(unbound(h, wanted), netip.AddrPort.String)
	if p.o.DryRun || len(addrs) == 0 || !probe.AgentListens(h, p.o.Address.Addr()) {
		return func() {}, nil
	}
	path, before := h.Path(hostdns.GrantFile), probe.Bound(h)
	_, dirErr := os.Stat(filepath.Dir(path))
	e := hostfile.Entry{Kind: hostfile.Plain, Data: []byte(strings.Join(addrs, "\n") + "\n"), Mode: hostfile.ModeFile, UID: h.EUID()}
	if err := errors.Join(h.MakeDir(hostdns.GrantFile), e.Put(path)); err != nil {
		return nil, fmt.Errorf("give port 53 to the agent: %w", err)
	}
	awaitBound(ctx, h, wanted, h.SettleTime())
	late := slices.DeleteFunc(unbound(h, p.listeners()), func(at netip.AddrPort) bool {
		return !probe.WillBind(ctx, h, at, p.o.Target())
	})
	if len(late) > 0 {
		h.Printf("Waiting for the agent to listen at %s.\n", late[0])
		awaitBound(ctx, h, late, busyFactor*h.SettleTime()) // preflight reports an agent that does not bind
	}
	p.handedOver = slices.DeleteFunc(probe.Bound(h), func(at netip.AddrPort) bool {
		return slices.Contains(before, at) || at.Addr() == hostdns.OwnAddr
	})
	return func() {
		_ = os.Remove(path)
		if errors.Is(dirErr, fs.ErrNotExist) {
			_ = os.Remove(filepath.Dir(path)) // if it is empty
		}
		if !h.Exists(hostdns.RecordFile) {
			awaitRelease(ctx, h, p.handedOver)
		}
	}, nil
}

// busyFactor extends the wait for an agent that wants the address, and may only lack the CPU.
const busyFactor = 11

// unbound lists those of the addresses with the DNS port at which no program listens.
func unbound(h *hostdns.Host, wanted []netip.AddrPort) (addrs []netip.AddrPort) {
	list := sockets.Listening(h.Root, h.DNSPort())
	for _, at := range wanted {
		taken := slices.ContainsFunc(list, func(s sockets.Socket) bool { return probe.Answers(s, at) })
		if at.Port() == h.DNSPort() && !taken {
			addrs = append(addrs, at)
		}
	}
	return addrs
}

func awaitBound(ctx context.Context, h *hostdns.Host, wanted []netip.AddrPort, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for len(unbound(h, wanted)) > 0 && ctx.Err() == nil {
		_ = backoff.Sleep(ctx, pollEvery)
	}
}

// awaitRelease waits until the former program can bind its addresses again, and asks for that.
// The agent keeps them if the operator has given them to it in another way since.
func awaitRelease(ctx context.Context, h *hostdns.Host, addrs []netip.AddrPort) {
	ctx, cancel := context.WithTimeout(ctx, h.SettleTime())
	defer cancel()
	var free []netip.AddrPort
	for len(free) < len(addrs) && backoff.Sleep(ctx, 100*time.Millisecond) == nil {
		bound := probe.Bound(h)
		free = slices.DeleteFunc(slices.Clone(addrs), func(at netip.AddrPort) bool {
			return slices.Contains(bound, at)
		})
	}
	if len(free) > 0 {
		h.Printf("Warning: berth gave port 53 back, and nothing answers at %v. Programs and "+
			"containers that ask there have no DNS until you start the former program, such as dnsmasq, "+
			"and enable it for the next boot. For berth to answer instead, delete port-53-holders in "+
			"its data directory.\n", free)
	}
}
