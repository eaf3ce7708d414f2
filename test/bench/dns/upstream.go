package main

import (
	"bytes"
	"sync/atomic"

	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// upstream is the resolver to which all servers forward. Each name has one IPv4 address, except
// those in the search domain corp.example. Responses for names in "miss" may not be cached.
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
	if q.Type == dns.TypeA && rcode == dns.RcodeSuccess {
		out = appendRecord(out, 0, dns.TypeA, ttl, []byte{198, 18, 0, 1})
		return q.Finish(out, 1, 0, 0, rcode, wire.NoEDE)
	}
	soa := wire.Put32(make([]byte, 18, 22), ttl) // two empty names, four numbers, the minimum TTL
	out = appendRecord(out, 1+int(q.Name()[0]), dns.TypeSOA, ttl, soa)
	return q.Finish(out, 0, 1, 0, rcode, wire.NoEDE)
}

// appendRecord appends a record whose owner is the query's name from the offset owner on.
func appendRecord(out []byte, owner int, rtype uint16, ttl uint32, data []byte) []byte {
	out = wire.Put16(out, 0xc000|uint16(wire.HeaderLen+owner))
	out = wire.Put32(wire.Put16(wire.Put16(out, rtype), dns.ClassINET), ttl)
	return append(wire.Put16(out, uint16(len(data))), data...)
}
