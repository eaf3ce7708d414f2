// Package bridgeprobe finds out whether a firewall keeps containers from their host.
package bridgeprobe

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/firewall"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/sockets"
)

// A query from the host to docker0 arrives on the loopback interface, which every firewall admits. So this probe sends from
// where containers are.

const (
	// probeLock keeps two commands from using the same address and network.
	probeLock = "/run/berth-probe.lock"
	// A bridge without other ports may take a second to forward the first packet.
	probeTries, probeTimeout = 4, time.Second
	// maxProbedInstances bounds the threads and connections for each bridge.
	maxProbedInstances = 32
)

// bridgeProbe is what containers must reach on their own host.
type bridgeProbe struct {
	dns       netip.AddrPort
	via       netip.AddrPort // where the queries go: dns, or its stand-in
	domain    string
	firewalls firewall.Set
	future    bool // also probe a network like those that do not exist yet

	anyPort   netip.AddrPort   // a listener that stands in for published ports; zero: none
	instances []netip.AddrPort // at addresses of this host
}

// bridgeResult is what a client on one bridge has found.
type bridgeResult struct {
	bridge
	untested   error
	dnsDropped bool
	dnsRefused bool
	hostClosed netip.Addr       // the advertised address, if an arbitrary port there is closed
	unreached  []netip.AddrPort // instances
}

// probeBridges probes from each bridge at once.
func probeBridges(ctx context.Context, h *hostdns.Host, p bridgeProbe) (*Report, error) {
	if h.EUID() != 0 || h.Root != "" {
		return nil, errors.New("that needs root")
	}
	lock, err := os.OpenFile(probeLock, os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return nil, err
	}
	if h.Instances != nil {
		var advertised netip.Addr
		advertised, p.instances = h.Instances(ctx)
		// An idle bridge takes seconds to get its IPv6 address, so that family is probed only behind a firewall.
		probed := func(ip netip.Addr) bool {
			return probe.IsProbed(ip) || ip == advertised && len(p.firewalls) > 0 && ip.IsGlobalUnicast() && sockets.IsHost(ip)
		}
		p.instances = slices.DeleteFunc(p.instances, func(at netip.AddrPort) bool { return !probed(at.Addr()) })
		slices.SortFunc(p.instances, netip.AddrPort.Compare)
		p.instances = slices.Compact(p.instances)
		if probed(advertised) {
			l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: advertised.AsSlice()}) // the kernel completes the handshakes
			if err != nil {
				return nil, err
			}
			defer l.Close()
			p.anyPort = netip.AddrPortFrom(advertised, l.Addr().(*net.TCPAddr).AddrPort().Port())
		}
	}
	bridges, cleanup, createErr := listBridges(ctx, h, p.future)
	defer cleanup()
	results := hostdns.InParallel(bridges, func(b bridge) bridgeResult {
		s, err := attach(ctx, h, b)
		if err != nil {
			return bridgeResult{bridge: b, untested: err}
		}
		defer s.close()
		return p.run(ctx, s)
	})
	report := p.report(results) // before cleanup, since firewalld's rules name the zone of each bridge
	report.Requests = slices.Concat(report.Requests, p.proxiedPorts(bridges), forwarding(ctx, h))
	if createErr != nil {
		f := untested("a new network", createErr)
		f.Fix = "if a firewall has removed Docker's rules, restart Docker. " + probe.RestartEffect(ctx, h) + " Run: " + probe.RestartDocker(h)
		report.queries = append(report.queries, f)
	}
	return report, ctx.Err()
}

func (p bridgeProbe) run(ctx context.Context, s *sandbox) bridgeResult {
	r := bridgeResult{bridge: s.bridge}
	var ports sync.WaitGroup
	ports.Go(func() { r.hostClosed, r.unreached = p.closedPorts(ctx, s) })
	for _, network := range []string{"udp", "tcp"} {
		r.dnsDropped = !s.succeeds(ctx, func(ctx context.Context) error {
			a, err := probe.Ask(ctx, network, p.via, hostdns.LocalName(p.domain))
			r.dnsRefused = a.RCode == dnsmessage.RCodeRefused
			return err
		})
		if r.dnsDropped || r.dnsRefused {
			break
		}
	}
	ports.Wait()
	if r.dnsDropped && !s.seesHost(ctx, p.via.Addr()) {
		return bridgeResult{bridge: s.bridge, untested: errors.New(s.bridge.name + " forwards nothing for a new port")}
	}
	return r
}

// closedPorts connects to the instances only if an arbitrary port is closed, since they may log or count connections.
func (p bridgeProbe) closedPorts(ctx context.Context, s *sandbox) (host netip.Addr, unreached []netip.AddrPort) {
	reaches := func(to netip.AddrPort) bool {
		return s.succeeds(ctx, func(ctx context.Context) error { return connect(ctx, to) })
	}
	if !p.anyPort.IsValid() || p.anyPort.Addr().Is6() && !s.addIPv6(ctx) {
		return host, nil
	}
	if reaches(p.anyPort) || !s.seesHost(ctx, p.anyPort.Addr()) {
		return host, nil
	}
	filtered := hostdns.InParallel(p.instances[:min(len(p.instances), maxProbedInstances)], func(to netip.AddrPort) bool {
		fromHost, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		return !slices.Contains(s.bridge.published, to.Port()) && connect(fromHost, to) == nil && !reaches(to)
	})
	for i, closed := range filtered {
		if closed {
			unreached = append(unreached, p.instances[i])
		}
	}
	return p.anyPort.Addr(), unreached
}

// succeeds runs try in the namespace until it returns nil, a few times at most.
func (s *sandbox) succeeds(ctx context.Context, try func(context.Context) error) bool {
	for i := 0; i < probeTries && ctx.Err() == nil; i++ {
		attempt, cancel := context.WithTimeout(ctx, probeTimeout)
		err := s.do(func() error { return try(attempt) })
		cancel()
		if err == nil {
			return true
		}
	}
	return false
}
