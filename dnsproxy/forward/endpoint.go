package forward

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// Endpoint is the address of an upstream, and the address of this host that questions are sent from. If that is
// invalid, the kernel chooses.
type Endpoint struct {
	netip.AddrPort
	from netip.Addr
}

func (e Endpoint) String() string {
	if e.from.IsValid() {
		return e.AddrPort.String() + "@" + e.from.String()
	}
	return e.AddrPort.String()
}

// ParseEndpoint reads "1.2.3.4", "1.2.3.4:53", "::1" or "[::1]:53", with "#" for ":" as in dnsmasq, and "@ADDRESS"
// behind it for the address to send questions from.
func ParseEndpoint(s string) (Endpoint, error) {
	to, from, sourced := strings.Cut(s, "@")
	ap, err := parseServer(to)
	if err != nil || ap.Port() == 0 {
		return Endpoint{}, fmt.Errorf("%q is not an IP address, with :port if it is not 53", s)
	}
	ap = netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
	e := Endpoint{AddrPort: ap}
	if !sourced {
		return e, nil
	}
	if e.from, err = netip.ParseAddr(from); err != nil || e.from.Is4() != ap.Addr().Is4() {
		return Endpoint{}, fmt.Errorf("%q needs an IP address of this host, of the same family, behind @", s)
	}
	return e, nil
}

// parseServer splits at "#" first: with ":" in its place, fd00::1#53 is another IPv6 address.
func parseServer(s string) (netip.AddrPort, error) {
	host, port, found := strings.Cut(s, "#")
	if !found {
		if ap, err := netip.ParseAddrPort(s); err == nil {
			return ap, nil
		}
		port = "53"
	}
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	if err != nil {
		return netip.AddrPort{}, err
	}
	if strings.ContainsAny(ip.Zone(), ":[]") {
		return netip.AddrPort{}, strconv.ErrSyntax // a port that was read as part of the zone
	}
	n, err := strconv.ParseUint(port, 10, 16)
	return netip.AddrPortFrom(ip, uint16(n)), err
}

// dialTCP connects to e; the connection breaks when ctx ends. stop closes it.
func dialTCP(ctx context.Context, e Endpoint) (conn net.Conn, stop func(), err error) {
	d := net.Dialer{}
	if e.from.IsValid() {
		d.LocalAddr = &net.TCPAddr{IP: e.from.AsSlice(), Zone: e.from.Zone()}
	}
	if conn, err = d.DialContext(ctx, "tcp", e.AddrPort.String()); err != nil {
		return nil, nil, err
	}
	off := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	return conn, func() { off(); conn.Close() }, nil
}

// local is where a question over UDP is sent from; what is missing is chosen by the system.
func (r PortRange) local(from netip.Addr) netip.AddrPort {
	port := 0
	if r.Max > 0 {
		port = r.Min + rand.IntN(r.Max-r.Min+1)
	}
	return netip.AddrPortFrom(from, uint16(port))
}
