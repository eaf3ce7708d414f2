//go:build linux

package main

import (
	"bytes"
	"sync/atomic"

	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// upstream is the resolver to which all servers forward. Each name has one IPv4 address, except
// those in the search domain corp.example. Half of them are aliases, which lead there by two CNAME
// records, as names on a CDN do. Responses for names in "miss" may not be cached.
type upstream struct {
	*socket.Binding
	queries atomic.Int64
}

func startUpstream(addr string) (*upstream, error) {
	b, err := socket.Listen(addr)
	if err != nil {
		return nil, err
	}
	u := &upstream{Binding: b}
	for _, c := range b.UDP {
		var q wire.Query
		go serveUDP(c, func(query, out []byte) []byte {
			if verdict, _ := q.Parse(query); verdict != wire.Valid {
				return nil
			}
			u.queries.Add(1)
			return resolve(&q, out)
		})
	}
	return u, nil
}

func resolve(q *wire.Query, out []byte) []byte {
	rcode, ttl := uint16(dns.RcodeSuccess), uint32(3600)
	if bytes.HasSuffix(q.Name(), []byte("\x04corp\x07example\x00")) {
		rcode = dns.RcodeNameError
	}
	if bytes.HasSuffix(q.Name(), []byte("\x04miss\x00")) {
		ttl = 0
	}
	out = q.Header(out, rcode, wire.FlagRA)
	owner, answers := wire.HeaderLen, 0
	label := q.Name()[:1+q.Name()[0]]
	zone, aliases := locate(q.Name())
	if rcode != dns.RcodeSuccess {
		aliases = nil
	}
	for _, next := range aliases {
		var room [128]byte
		target := wire.Put16(append(append(room[:0], label...), next...), 0xc000|uint16(zone))
		out = appendRecord(out, owner, dns.TypeCNAME, ttl, target)
		owner, answers = len(out)-len(target), answers+1
	}
	if q.Type == dns.TypeA && rcode == dns.RcodeSuccess {
		out = appendRecord(out, owner, dns.TypeA, ttl, []byte{198, 18, 0, 1})
		return q.Finish(out, answers+1, 0, 0, rcode, wire.NoEDE)
	}
	soa := wire.Put32(make([]byte, 18, 22), ttl) // two empty names, four numbers, the minimum TTL
	out = appendRecord(out, zone, dns.TypeSOA, ttl, soa)
	return q.Finish(out, answers, 1, 0, rcode, wire.NoEDE)
}

// chain has the labels that the targets of an alias get: n1.miss leads to n1.edge.miss, and that to n1.eu.miss.
var chain = []string{"\x04edge", "\x02eu"}

// locate returns the offset of a name's zone in the message, and the part of chain that the name has before it.
// unbound asks for the targets again.
func locate(name []byte) (zone int, aliases []string) {
	at := 1 + int(name[0])
	for i, label := range chain {
		if bytes.HasPrefix(name[at:], []byte(label)) {
			return wire.HeaderLen + at + len(label), chain[i+1:]
		}
	}
	if lastDigit := name[at-1]; lastDigit%2 == 1 {
		aliases = chain
	}
	return wire.HeaderLen + at, aliases
}

// appendRecord appends a record whose owner is the name at that offset in the message.
func appendRecord(out []byte, owner int, rtype uint16, ttl uint32, data []byte) []byte {
	out = wire.Put16(out, 0xc000|uint16(owner))
	out = wire.Put32(wire.Put16(wire.Put16(out, rtype), dns.ClassINET), ttl)
	return append(wire.Put16(out, uint16(len(data))), data...)
}
