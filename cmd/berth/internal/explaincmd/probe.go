package explaincmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/thishost"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/platform"
	"berth/internal/host/sockets"
	"berth/internal/lookups"
	"berth/internal/netaddr"
	"berth/internal/serviceurl"
)

const (
	probeTimeout  = 2 * time.Second
	probeParallel = 32
	// probeLinger is how long a connection must stay open. docker-proxy accepts one before it has tried the container.
	probeLinger = 100 * time.Millisecond
)

// Surroundings is what `berth explain` contacts besides the agent. Tests confine it to their own sockets.
var Surroundings = struct {
	Dial      func(ctx context.Context, address string) (net.Conn, error)
	Lookup    func(ctx context.Context, name string) ([]string, error)
	UseDocker func(e *cli.Env) bool
}{dialInstance, lookupOnHost, func(*cli.Env) bool { return true }}

// unfitError says that no service can be at an address, such as that of a cloud's metadata.
type unfitError struct{ what string }

func (e unfitError) Error() string { return "it is " + e.what }

// dialInstance opens a TCP connection. Anyone who may register a service chooses the address, so it is validated last,
// when a host name has been resolved.
func dialInstance(ctx context.Context, address string) (net.Conn, error) {
	d := net.Dialer{Control: func(_, resolved string, _ syscall.RawConn) error {
		at, err := netip.ParseAddrPort(resolved)
		if what := netaddr.Unfit(at.Addr()); err != nil || what != "" && !at.Addr().IsLoopback() {
			return unfitError{what}
		}
		return nil
	}}
	return d.DialContext(ctx, "tcp", address)
}

// probe is the outcome of a connection to one address.
type probe struct {
	address string // set if it was tried
	result  string // for the table
	cause   string // why it has failed, or was not tried
	ok      bool
	failed  bool // neither ok nor failed: it was not tried
}

func notTried(why string) probe { return probe{result: "not tried", cause: why} }

// probeAll connects to all addresses of a report. The outcomes are in the order of its instances and their routes.
func probeAll(ctx context.Context, r *serviceurl.Report, local bool) [][]probe {
	out := make([][]probe, len(r.Instances))
	var g errgroup.Group
	g.SetLimit(probeParallel)
	for i, in := range r.Instances {
		out[i] = make([]probe, len(in.Routes))
		for j, route := range in.Routes {
			switch {
			case route.Avoid != "":
				out[i][j] = notTried(route.Avoid)
			case in.Protocol != "tcp":
				out[i][j] = notTried("only TCP is tried, and this is " + in.Protocol)
			case !local: // the same address may be another container here
				out[i][j] = notTried("the agent is on another host; run this command there")
			default:
				g.Go(func() error {
					out[i][j] = probeRoute(ctx, route)
					out[i][j].address = route.Address
					return nil
				})
			}
		}
	}
	_ = g.Wait() // no function returns an error
	return out
}

func probeRoute(ctx context.Context, route serviceurl.Route) probe {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := Surroundings.Dial(ctx, route.Address)
	if err == nil {
		defer conn.Close()
		_ = conn.SetReadDeadline(time.Now().Add(probeLinger))
		if _, err := conn.Read(make([]byte, 1)); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return probe{result: "closed at once", cause: route.Refused, failed: true}
		}
		return probe{result: "ok", ok: true}
	}
	var unfit unfitError
	var lookup *net.DNSError
	switch {
	case errors.As(err, &unfit):
		return notTried(unfit.Error())
	case errors.As(err, &lookup):
		return probe{result: "no such host", cause: lookup.Error(), failed: true}
	case errors.Is(err, syscall.ECONNREFUSED):
		return probe{result: "refused", cause: route.Refused, failed: true}
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return probe{result: "no route", cause: route.Silent, failed: true}
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return probe{result: "timeout", cause: route.Silent, failed: true}
	}
	return probe{result: "failed", cause: err.Error(), failed: true}
}

// ForeignResolverError says that the host's programs send their queries to another machine.
type ForeignResolverError struct{ Server string }

func (e ForeignResolverError) Error() string { return "this host's resolver is " + e.Server }

// lookupOnHost resolves a name by /etc/resolv.conf. It sends nothing to servers on other machines, since a public
// resolver should not learn the catalog's names.
func lookupOnHost(ctx context.Context, name string) ([]string, error) {
	if !platform.Linux && hasResolverFile(name) {
		return net.DefaultResolver.LookupHost(ctx, name+".")
	}
	var foreign atomic.Pointer[ForeignResolverError]
	dial := func(ctx context.Context, network, server string) (net.Conn, error) {
		if at, err := netip.ParseAddrPort(server); err != nil || !sockets.IsHost(at.Addr()) {
			foreign.CompareAndSwap(nil, &ForeignResolverError{at.Addr().String()})
			return nil, foreign.Load()
		}
		return lookups.ProbeConn(new(net.Dialer).DialContext(ctx, network, server))
	}
	addrs, err := (&net.Resolver{PreferGo: true, Dial: dial}).LookupHost(ctx, name+".")
	if first := foreign.Load(); first != nil { // other programs would have taken its response
		return nil, *first
	}
	return addrs, err
}

// hasResolverFile reports whether macOS has a server for one of the name's domains, which resolv.conf does not show.
func hasResolverFile(name string) bool {
	files, _ := os.ReadDir(platform.ResolverDir) // most Macs lack the directory
	return slices.ContainsFunc(files, func(f os.DirEntry) bool { return strings.HasSuffix("."+name, "."+f.Name()) })
}

// resolverFault says why this host's programs do not get the addresses that berth has for them, or returns "".
func resolverFault(ctx context.Context, name string, host serviceurl.Client) string {
	if serviceurl.IsWildcard(name) {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	got, err := Surroundings.Lookup(ctx, name)
	var foreign ForeignResolverError
	expected := func(a string) bool { return slices.Contains(host.A, a) }
	hostName := func(a string) bool { _, err := netip.ParseAddr(a); return err != nil }
	switch {
	case errors.As(err, &foreign):
		return fmt.Sprintf("This host's resolver is %s, not berth, so %s resolves only if that server "+
			"forwards to berth. %s", foreign.Server, name, resolverAdvice())
	case err != nil && len(host.A) == 1 && hostName(host.A[0]):
		return fmt.Sprintf("%s does not resolve on this host. It leads to %s, which must be in DNS too: /etc/hosts and mDNS "+
			"do not count, so register an IP address instead. If DNS has that name: %s", name, host.A[0], resolverAdvice())
	case err != nil:
		return fmt.Sprintf("%s does not resolve on this host. %s", name, resolverAdvice())
	case host.MoreA == 0 && !slices.ContainsFunc(host.A, hostName) && !slices.ContainsFunc(got, expected):
		return fmt.Sprintf("On this host %s resolves to %s, which is not berth's response. %s", name, got[0], resolverAdvice())
	}
	return ""
}

// resolverAdvice says how this host's programs get a name that berth has.
func resolverAdvice() string {
	const page = "docs/reference/host-dns.md#your-domains-under-systemd-resolved"
	switch r, _ := record.Load(new(hostdns.Host)); {
	case !platform.Linux:
		return thishost.PrintAdvice + "."
	case r.Wrote(hostdns.LinkUnit):
		return "With --link, systemd-resolved sends only " + r.Domain + " and the private names that your DNS server lacks " +
			"to berth. Run `berth host doctor`, and for other names see " + page + "."
	case r.Wrote(hostdns.WatchUnit) && r.Mode == hostdns.Resolved:
		return "systemd-resolved gets a new name within 10 s. If this lasts, see `berth host doctor` and `journalctl -u berth-watch`."
	}
	return "Run `berth host install` to make berth the resolver, or `berth host doctor` if it should be."
}
