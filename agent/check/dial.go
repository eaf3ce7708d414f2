package check

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"berth"
	"berth/internal/netaddr"
)

// endpoint is where a check connects to.
type endpoint struct {
	addr    string
	dialer  *net.Dialer
	tls     *tls.Config // nil: without TLS
	timeout time.Duration
}

func (r *Runners) endpoint(def *berth.CheckDefinition, confined bool, addr string, withTLS bool) endpoint {
	e := endpoint{addr: resolved(def, addr), dialer: r.dialer(def, confined, addr), timeout: cmp.Or(def.Timeout.D(), defaultTimeout)}
	if withTLS {
		e.tls = r.tlsConfig(def)
		if e.addr != addr && e.tls.ServerName == "" {
			e.tls.ServerName, _, _ = net.SplitHostPort(addr)
		}
	}
	return e
}

// resolved applies def.Resolved to a host and port.
func resolved(def *berth.CheckDefinition, addr string) string {
	host, port, _ := net.SplitHostPort(addr) // the dialer reports a wrong address
	if address, known := def.Resolved[strings.ToLower(strings.TrimSuffix(host, "."))]; known {
		return net.JoinHostPort(address, port)
	}
	return addr
}

// connect makes a TCP connection, with the TLS handshake if there is TLS.
func (e *endpoint) connect(ctx context.Context) (net.Conn, error) {
	if e.tls == nil {
		return e.dialer.DialContext(ctx, "tcp", e.addr)
	}
	return (&tls.Dialer{NetDialer: e.dialer, Config: e.tls}).DialContext(ctx, "tcp", e.addr)
}

func (r *Runners) tlsConfig(def *berth.CheckDefinition) *tls.Config {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if r.cfg.TLS != nil {
		c = r.cfg.TLS().Clone()
	}
	c.ServerName, c.InsecureSkipVerify = def.TLSServerName, def.TLSSkipVerify // the check asks for it
	return c
}

// dialer examines each address that a confined check really connects to, so that neither a redirect nor a name leads the
// check elsewhere. addr is the address in the definition.
func (r *Runners) dialer(def *berth.CheckDefinition, confined bool, addr string) *net.Dialer {
	d := &net.Dialer{KeepAlive: -1}
	if confined {
		defined, _ := netip.ParseAddrPort(addr) // a name allows no address
		d.Control = func(network, address string, _ syscall.RawConn) error {
			to, err := netip.ParseAddrPort(address)
			if err != nil {
				return err
			}
			return r.permit(strings.TrimRight(network, "46"), unmap(to), unmap(defined), def.ForeignTargets)
		}
	}
	return d
}

func unmap(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

// permit refuses a connection that a confined check may not make.
func (r *Runners) permit(network string, to, defined netip.AddrPort, foreign bool) error {
	switch {
	case r.cfg.Own != nil && r.cfg.Own(network, to):
		return fmt.Errorf("this agent itself listens at %v; a label's check may not go there", to)
	case to == defined:
		return nil
	case !foreign:
		return fmt.Errorf("a label's check may connect to %v only, not to %v: give it a path that answers without a redirect", defined, to)
	}
	if why := netaddr.Unfit(to.Addr()); why != "" {
		return fmt.Errorf("%v is %s; a label's check may not go there", to.Addr(), why)
	}
	return nil
}
