package dnsproxy

import (
	"context"
	"fmt"
	"strings"
	"time"

	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/records"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// inquiry plans a query below an added domain, where the response may depend on several responses of the upstreams.
// Planning never blocks. It notes the first thing that it lacks, and is repeated once that has arrived.
type inquiry struct {
	zones  *zones
	set    *settings
	client *wire.Query
	except string // see hostScope

	replies map[string][]byte // of the forwarder, by name and type
	gaveUp  bool              // no further query is sent

	lacking *plan       // with pending, or with the route for next
	next    *wire.Query // for the upstreams
	brief   bool        // see response.Basis.Brief
	targets int         // of CNAMEs, looked up so far
}

// plan returns the response to q, or else what zones.settle has to wait for.
func (in *inquiry) plan(q *wire.Query) plan {
	in.client, in.lacking, in.targets = q, nil, 0
	version := &in.zones.versions.All
	seen := version.Load()
	p := in.withLocalTargets(q, in.byType(q))
	if p.emptied && in.deniedElsewhere(q) {
		p.answer.Rcode = dns.RcodeNameError
	}
	switch {
	case in.lacking != nil:
		return *in.lacking
	case p.route != nil:
		p.reply = in.replies[string(q.Key())]
	case p.answer != nil:
		p.answer.Version, p.answer.Seen, p.answer.Brief = version, seen, in.brief
	}
	return p
}

// within plans q without the upstreams' responses.
func (in *inquiry) within(scope hostScope, q *wire.Query) plan {
	p := in.zones.planWithin(scope, in.set, q)
	if p.pending != nil && in.lacking == nil {
		in.lacking = &plan{pending: p.pending, build: p.build}
	}
	in.brief = in.brief || p.answer != nil && p.answer.Brief
	if p.host && p.missing() { // the upstreams may have other records of the name
		p.answer.Rcode, p.emptied = dns.RcodeSuccess, true
	}
	return p
}

// response returns that of the upstreams to q, or nil if they have failed or are yet to be asked.
func (in *inquiry) response(route *forward.Route, q *wire.Query) *records.Response {
	key := string(q.Key())
	if key == string(in.client.Key()) {
		q = in.client // which may get this very reply
	}
	if q.Limit == 0 {
		q.Limit = dns.MaxMsgSize
	}
	if in.replies[key] == nil {
		in.replies[key] = in.atHand(q)
	}
	if in.replies[key] == nil {
		if in.lacking == nil {
			in.lacking, in.next = &plan{inquiry: in, route: route}, q.Clone()
		}
		return nil
	}
	if isFailure(in.replies[key]) {
		return nil
	}
	return records.Parse(in.replies[key], q.End())
}

// atHand returns the reply to q that takes no waiting, or nil.
func (in *inquiry) atHand(q *wire.Query) []byte {
	if reply := in.zones.forwarder.Cached(q, nil, time.Now()); reply != nil || !in.gaveUp {
		return reply
	}
	if reply := in.zones.forwarder.Stale(q, nil); reply != nil {
		return reply
	}
	return q.Fail(nil, dns.RcodeServerFailure, dns.ExtendedErrorCodeNetworkError)
}

// ask sends the query whose response is lacking. It blocks. No client would wait for a second timeout.
func (in *inquiry) ask(ctx context.Context) {
	began := time.Now()
	reply := in.zones.forwarder.Reply(ctx, *in.lacking.route, in.next, nil)
	in.replies[string(in.next.Key())] = reply
	in.gaveUp = isFailure(reply) && time.Since(began) > in.set.fwd.Timeout/2
}

func isFailure(reply []byte) bool { return reply[3]&0xf == dns.RcodeServerFailure }

// needsProof reports whether the name of q is in an added domain that takes names only by a proof.
func (z *zones) needsProof(q *wire.Query) bool { return z.hosts.needsProof("*." + dotted(q.Name())) }

// loopOf describes the loop that q would run into now, if any.
func (z *zones) loopOf(q *wire.Query) error {
	set := z.set.Load()
	route := z.planWithin(hostScope{}, set, q).route
	if route == nil {
		return nil
	}
	domain, upstreams := z.forwarder.DomainLoop(*route, q)
	if domain == "" || z.planWithin(hostScope{proposals: true}, set, q).host {
		return nil
	}
	return fmt.Errorf("the upstream %s forwards %s back to this host, so %s has failed",
		strings.Join(upstreams, ", "), domain, dotted(q.Name()))
}
