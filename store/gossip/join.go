package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"berth/store/internal/gossiplog"
)

// ErrOnlySelf: all addresses to join are this agent's own.
var ErrOnlySelf = errors.New("the addresses are this agent's own")

// Time limits for name servers and hosts. The libraries would look up names over TCP, one after the other, and wait up to
// half a minute for each host.
const (
	lookupLimit = 5 * time.Second
	dialLimit   = 3 * time.Second
)

// Join joins the pools of the members at addrs (host or host:port). It returns how many members it has reached, and an
// error when there are none: ErrOnlySelf when all addresses are this agent's own. It returns at once when ctx ends.
func (p *Pool) Join(ctx context.Context, addrs []string) (int, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	type result struct {
		reached int
		err     error
	}
	done := make(chan result, 1)
	go func() { // not awaited: memberlist cannot be interrupted, and waits up to 30 s for a peer that has gone
		n, err := p.join(ctx, addrs)
		done <- result{n, err}
	}()
	select {
	case r := <-done:
		return r.reached, r.err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func (p *Pool) join(ctx context.Context, addrs []string) (int, error) {
	if p.serf.Load() == nil {
		return 0, ErrNotRunning
	}
	all, err := p.lookup(ctx, addrs)
	others := slices.DeleteFunc(all, p.own)
	if len(others) == 0 && err == nil {
		return 0, ErrOnlySelf
	} else if len(others) == 0 {
		return 0, err
	}
	up, err := p.reachable(others)
	up, refused := p.withoutConsul(up)
	if len(up) == 0 {
		return 0, errors.Join(refused, err)
	} else if refused != nil {
		p.log.Warn("join address skipped", "err", refused)
	}
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if err := ctx.Err(); err != nil { // the turn was free too
		return 0, err
	}
	s := p.serf.Load()
	if s == nil {
		return 0, ErrNotRunning
	}
	n, err := s.Join(up, true)
	if err != nil && keyHint(gossiplog.Parse(err.Error()).Kind) != "" && p.remarks.keysSet.Load() {
		return n, keyError{fmt.Errorf("a gossip peer has another encrypt key: unless both hosts are of one cluster, "+
			"run `berth init -join TOKEN` on the one that is to join (%w)", err)}
	}
	return n, explain(err)
}

// OnlySelf is whether all addresses are this agent's own.
func (p *Pool) OnlySelf(ctx context.Context, addrs []string) bool {
	all, err := p.lookup(ctx, addrs)
	return err == nil && !slices.ContainsFunc(all, func(a string) bool { return !p.own(a) })
}

// lookup returns the IP addresses and ports of names, each once. The default port is this pool's. The error names what
// could not be looked up.
func (p *Pool) lookup(ctx context.Context, addrs []string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()
	found, errs := make([][]string, len(addrs)), make([]error, len(addrs))
	var wg sync.WaitGroup
	for i, a := range addrs {
		wg.Go(func() { found[i], errs[i] = lookupOne(ctx, withPort(a, p.Port())) })
	}
	wg.Wait()
	var all []string
	for _, a := range slices.Concat(found...) {
		if !slices.Contains(all, a) {
			all = append(all, a)
		}
	}
	return all, errors.Join(errs...)
}

func lookupOne(ctx context.Context, addr string) ([]string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("join address: %w", err)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return nil, fmt.Errorf("join address %q: the port is not a number from 1 to 65535", addr)
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return []string{net.JoinHostPort(ip.String(), port)}, nil
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, fmt.Errorf("join address: %w", err)
	}
	out := make([]string, len(ips))
	for i, ip := range ips {
		out[i] = net.JoinHostPort(ip.Unmap().String(), port)
	}
	return out, nil
}

// own is whether an address is this pool's.
func (p *Pool) own(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	return host == p.cfg.BindAddr && port == strconv.Itoa(p.Port()) ||
		host == p.cfg.AdvertiseAddr && port == strconv.Itoa(cmp.Or(p.cfg.AdvertisePort, p.Port()))
}

// reachable returns the addresses that accept a connection, so that a join does not wait for hosts that are down.
func (p *Pool) reachable(addrs []string) ([]string, error) {
	errs := make([]error, len(addrs))
	var wg sync.WaitGroup
	for i, a := range addrs {
		wg.Go(func() {
			c, err := p.net.DialAddressTimeout(memberlist.Address{Addr: a}, dialLimit)
			if err == nil {
				err = c.Close()
			}
			errs[i] = err
		})
	}
	wg.Wait()
	var up []string
	for i, a := range addrs {
		if errs[i] == nil {
			up = append(up, a)
		}
	}
	return up, errors.Join(errs...)
}

// withPort gives an address without a port this pool's own.
func withPort(addr string, port int) string {
	if _, _, err := net.SplitHostPort(addr); err == nil {
		return addr
	}
	return net.JoinHostPort(strings.Trim(addr, "[]"), strconv.Itoa(port))
}
