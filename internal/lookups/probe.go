package lookups

import (
	"net"

	"github.com/miekg/dns"
)

// ProbeOption is the EDNS option, from the range for local use, by which berth's commands keep their queries out of the
// table. Other servers ignore it (RFC 6891, 6.1.2).
const ProbeOption = 65302

// MarkProbe adds ProbeOption to a query.
func MarkProbe(m *dns.Msg) {
	if m.IsEdns0() == nil {
		m.SetEdns0(dns.MinMsgSize, false)
	}
	opt := m.IsEdns0()
	opt.Option = append(opt.Option, &dns.EDNS0_LOCAL{Code: ProbeOption})
}

// ProbeConn wraps the results of a net.Resolver's Dial, so that its UDP queries have ProbeOption.
func ProbeConn(conn net.Conn, err error) (net.Conn, error) {
	if udp, ok := conn.(*net.UDPConn); ok {
		return probeConn{udp}, err
	}
	return conn, err
}

type probeConn struct{ *net.UDPConn }

func (c probeConn) Write(query []byte) (int, error) {
	var m dns.Msg
	if err := m.Unpack(query); err != nil {
		return 0, err
	}
	MarkProbe(&m)
	marked, err := m.Pack()
	if err == nil {
		_, err = c.UDPConn.Write(marked)
	}
	if err != nil {
		return 0, err
	}
	return len(query), nil
}
