package probe

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	plaintext "berth/internal/text/plain"
)

// AskLimit is the timeout of one question.
const AskLimit = 4 * time.Second

// Answer is a reply to a question.
type Answer struct {
	RCode   dnsmessage.RCode
	Addrs   []netip.Addr
	records int // in the answer section, of any type
}

// Found tells whether the reply has an address.
func (a Answer) Found() bool { return a.RCode == dnsmessage.RCodeSuccess && len(a.Addrs) > 0 }

func (a Answer) String() string {
	if a.RCode != dnsmessage.RCodeSuccess {
		return rcodeName(a.RCode)
	}
	if len(a.Addrs) == 0 {
		return "no address"
	}
	return JoinAddrs(a.Addrs)
}

func JoinAddrs(list []netip.Addr) string {
	return strings.Join(plaintext.Each(list, netip.Addr.String), " ")
}

func rcodeName(r dnsmessage.RCode) string {
	switch r {
	case dnsmessage.RCodeNameError:
		return "no such name (NXDOMAIN)"
	case dnsmessage.RCodeServerFailure:
		return "SERVFAIL"
	case dnsmessage.RCodeRefused:
		return "REFUSED"
	}
	return r.String()
}

// Ask queries a server for a name's IPv4 addresses, and for its IPv6 addresses if it has none. It repeats no query.
func Ask(ctx context.Context, network string, server netip.AddrPort, name string) (Answer, error) {
	a, err := askType(ctx, network, server, name, dnsmessage.TypeA)
	if err == nil && a.RCode == dnsmessage.RCodeSuccess && !a.Found() {
		if six, err := askType(ctx, network, server, name, dnsmessage.TypeAAAA); err == nil && six.Found() {
			return six, nil
		}
	}
	return a, err
}

func askType(
	ctx context.Context, network string, server netip.AddrPort, name string, typ dnsmessage.Type,
) (Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, AskLimit)
	defer cancel()
	packet, id, err := question(name, typ)
	if err != nil {
		return Answer{}, err
	}
	c, err := new(net.Dialer).DialContext(ctx, network, server.String())
	if err != nil {
		return Answer{}, err
	}
	defer c.Close()
	deadline, _ := ctx.Deadline()
	_ = c.SetDeadline(deadline)
	if network == "tcp" {
		packet = append(binary.BigEndian.AppendUint16(nil, uint16(len(packet))), packet...)
	}
	if _, err := c.Write(packet); err != nil {
		return Answer{}, err
	}
	for {
		reply, err := readReply(c, network)
		if err != nil {
			return Answer{}, err
		}
		a, ok, err := parseReply(reply, id)
		if ok || err != nil {
			return a, err
		}
	}
}

func question(name string, typ dnsmessage.Type) ([]byte, uint16, error) {
	n, err := dnsmessage.NewName(strings.TrimSuffix(name, ".") + ".")
	if err != nil {
		return nil, 0, fmt.Errorf("name %q: %w", name, err)
	}
	var id [2]byte
	_, _ = rand.Read(id[:])
	m := dnsmessage.Message{
		Header:    dnsmessage.Header{ID: binary.BigEndian.Uint16(id[:]), RecursionDesired: true},
		Questions: []dnsmessage.Question{{Name: n, Type: typ, Class: dnsmessage.ClassINET}},
	}
	packet, err := m.Pack()
	return packet, m.ID, err
}

func readReply(c net.Conn, network string) ([]byte, error) {
	buf := make([]byte, 65535)
	if network != "tcp" {
		n, err := c.Read(buf)
		return buf[:n], err
	}
	if _, err := io.ReadFull(c, buf[:2]); err != nil {
		return nil, err
	}
	n := int(binary.BigEndian.Uint16(buf))
	_, err := io.ReadFull(c, buf[:n])
	return buf[:n], err
}

// parseReply reads a reply. ok is false when it answers another question.
func parseReply(packet []byte, id uint16) (a Answer, ok bool, err error) {
	var p dnsmessage.Parser
	h, err := p.Start(packet)
	if err != nil || h.ID != id || !h.Response {
		return a, false, nil
	}
	a.RCode = h.RCode
	if err := p.SkipAllQuestions(); err != nil {
		return a, false, err
	}
	records, err := p.AllAnswers()
	a.records = len(records)
	for _, r := range records {
		switch body := r.Body.(type) {
		case *dnsmessage.AResource:
			a.Addrs = append(a.Addrs, netip.AddrFrom4(body.A))
		case *dnsmessage.AAAAResource:
			a.Addrs = append(a.Addrs, netip.AddrFrom16(body.AAAA))
		}
	}
	return a, err == nil, err
}

// RandomName makes a name that no cache has.
func RandomName(below string) string {
	var b [8]byte
	_, _ = rand.Read(b[:])
	return "berth-" + hex.EncodeToString(b[:]) + "." + strings.TrimSuffix(below, ".")
}

func Responds(h *hostdns.Host, server netip.Addr) bool {
	_, ok := AskUpstream(context.Background(), h, server, "example.com")
	return ok
}

// AskUpstream is Ask for a server that one of the host's files names. ok reports whether it has responded.
func AskUpstream(ctx context.Context, h *hostdns.Host, server netip.Addr, name string) (a Answer, ok bool) {
	if h.Root != "" && !server.IsLoopback() { // another root's servers are not on this host's network
		return a, false
	}
	a, err := Ask(ctx, "udp", netip.AddrPortFrom(server, h.DNSPort()), name)
	return a, err == nil
}
