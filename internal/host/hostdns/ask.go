package hostdns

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

	plaintext "berth/internal/text/plain"
)

// askLimit is the timeout of one question.
const askLimit = 4 * time.Second

// answer is a reply to a question.
type answer struct {
	rcode   dnsmessage.RCode
	addrs   []netip.Addr
	records int // in the answer section, of any type
}

// found tells whether the reply has an address.
func (a answer) found() bool { return a.rcode == dnsmessage.RCodeSuccess && len(a.addrs) > 0 }

func (a answer) String() string {
	if a.rcode != dnsmessage.RCodeSuccess {
		return rcodeName(a.rcode)
	}
	if len(a.addrs) == 0 {
		return "no address"
	}
	return joinAddrs(a.addrs)
}

func joinAddrs(list []netip.Addr) string {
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

// ask sends one question of type A to a server and does not repeat it.
func ask(ctx context.Context, network string, server netip.AddrPort, name string) (answer, error) {
	return askType(ctx, network, server, name, dnsmessage.TypeA)
}

func askType(
	ctx context.Context, network string, server netip.AddrPort, name string, typ dnsmessage.Type,
) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	packet, id, err := question(name, typ)
	if err != nil {
		return answer{}, err
	}
	c, err := new(net.Dialer).DialContext(ctx, network, server.String())
	if err != nil {
		return answer{}, err
	}
	defer c.Close()
	deadline, _ := ctx.Deadline()
	_ = c.SetDeadline(deadline)
	if network == "tcp" {
		packet = append(binary.BigEndian.AppendUint16(nil, uint16(len(packet))), packet...)
	}
	if _, err := c.Write(packet); err != nil {
		return answer{}, err
	}
	for {
		reply, err := readReply(c, network)
		if err != nil {
			return answer{}, err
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
func parseReply(packet []byte, id uint16) (a answer, ok bool, err error) {
	var p dnsmessage.Parser
	h, err := p.Start(packet)
	if err != nil || h.ID != id || !h.Response {
		return a, false, nil
	}
	a.rcode = h.RCode
	if err := p.SkipAllQuestions(); err != nil {
		return a, false, err
	}
	records, err := p.AllAnswers()
	a.records = len(records)
	for _, r := range records {
		if address, ok := r.Body.(*dnsmessage.AResource); ok {
			a.addrs = append(a.addrs, netip.AddrFrom4(address.A))
		}
	}
	return a, err == nil, err
}

// randomName makes a name that no cache has.
func randomName(below string) string {
	var b [8]byte
	_, _ = rand.Read(b[:])
	return "berth-" + hex.EncodeToString(b[:]) + "." + strings.TrimSuffix(below, ".")
}
