package lookups

import (
	"net"
	"strings"
)

// ProbeOption is the EDNS option, from the range for local use, by which berth's commands keep their queries out of the
// table. Other servers ignore it (RFC 6891, 6.1.2).
const ProbeOption = 65302

// ProbeConn wraps the results of a net.Resolver's Dial, so that its UDP queries have ProbeOption.
func ProbeConn(conn net.Conn, err error) (net.Conn, error) {
	if udp, ok := conn.(*net.UDPConn); ok {
		return probeConn{udp}, err
	}
	return conn, err
}

type probeConn struct{ *net.UDPConn }

// Write adds the option to the empty OPT record with which Go's resolver ends a query.
func (c probeConn) Write(query []byte) (int, error) {
	const optLen, optStart, noData = 11, "\x00\x00\x29", "\x00\x00"
	n := len(query)
	if opt := string(query[max(0, n-optLen):]); strings.HasPrefix(opt, optStart) && strings.HasSuffix(opt, noData) {
		query = append(query[:n-2:n-2], 0, 4, ProbeOption>>8, ProbeOption&0xff, 0, 0)
	}
	written, err := c.UDPConn.Write(query)
	return min(written, n), err
}
