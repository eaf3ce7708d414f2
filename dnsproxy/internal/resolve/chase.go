package resolve

import (
	"context"
	"net/netip"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/host/hostdns"

	"github.com/miekg/dns"
)

// maxChain is the most CNAME records in an answer of ours.
const maxChain = 8

// MaxGlue is the most addresses of each family that ADDITIONAL has for one SRV or MX record.
const MaxGlue = 32

// follow answers with a CNAME to a host name and the records of that name: local data, or those of upstreams. If these
// fail, the CNAME alone is the answer.
func (z *Resolver) follow(ctx context.Context, q *wire.Query, first *alias) *response.Response {
	a := first.build.answer()
	seen := map[string]bool{string(q.Name()): true}
	var owner []byte // nil: the question's name
	for next := first; ; {
		target, ok := wire.AppendName(nil, next.target)
		if !ok {
			return first.build.servfail(wire.NoEDE)
		}
		a.Records = append(a.Records, response.Record{Owner: owner, Body: response.NameBody(dns.TypeCNAME, next.ttl, target)})
		a.Lead = len(a.Records)
		sub := q.About(target, q.Type)
		if sub.Src.Addr() == hostdns.LinkAddr { // only the alias is routed here, so its target may be forwarded
			sub.Src = netip.AddrPortFrom(hostdns.OwnAddr, sub.Src.Port())
		}
		if q.Type == dns.TypeCNAME || q.Type == dns.TypeANY || seen[string(sub.Name())] || a.Lead == maxChain {
			return a
		}
		seen[string(sub.Name())] = true
		switch o := z.settle(ctx, sub, z.plan(first.build.set, sub)).outcome.(type) {
		case *alias:
			owner, next = target, o
		case *response.Response:
			a.Take(o, target)
			return a
		case *Forwarding:
			z.fetch(ctx, o.Route, sub, a)
			return a
		}
	}
}

// fetch adds the records that upstreams have for sub.
func (z *Resolver) fetch(ctx context.Context, route forward.Route, sub *wire.Query, a *response.Response) {
	records, err := z.forwarder.Records(ctx, route, sub)
	if err != nil {
		a.EDE = dns.ExtendedErrorCodeNoReachableAuthority
	}
	for _, r := range records {
		a.Records = append(a.Records, response.Record{Owner: r.Owner, Body: r.Body})
	}
	for a.Lead < len(a.Records) && wire.Get16(a.Records[a.Lead].Body, 0) == dns.TypeCNAME {
		a.Lead++
	}
}

// known is the addresses of a host name that local data or the cache has. An SRV response never
// waits for an upstream.
func (z *Resolver) known(set *Settings, client berth.Asker, host []byte, ttl uint32) (extra [][]byte) {
	for _, typ := range []uint16{dns.TypeA, dns.TypeAAAA} {
		add := func(body []byte) {
			if ip, ok := netip.AddrFromSlice(body[10:]); ok && wire.Get16(body, 0) == typ {
				extra = append(extra, response.AddressBody(ip, min(ttl, wire.Get32(body, 4))))
			}
		}
		q := wire.NewQuery(host, typ)
		q.Networks, q.OnHost = client.Networks, client.OnHost
		if local := z.plan(set, q).Response(); local != nil {
			for i := range response.Spread(local.Count(), MaxGlue) {
				add(local.Record(i).Body)
			}
			continue
		}
		cached := z.forwarder.CachedRecords(q)
		for i := range response.Spread(len(cached), MaxGlue) {
			add(cached[i].Body)
		}
	}
	return extra
}
