package resolve

import (
	"context"
	"fmt"
	"strings"
	"time"

	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/records"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// inquiry plans a query below an added domain, where the response may depend on several responses of the upstreams.
// Planning never blocks. It notes the first thing that it lacks, and is repeated once that has arrived.
type inquiry struct {
	resolver *Resolver
	set      *Settings
	client   *wire.Query
	except   string // see hostScope

	replies map[string][]byte // of the forwarder, by name and type
	gaveUp  bool              // no further query is sent

	lacking any            // the outcome to wait for: a *refresh, or the inquiry itself for next
	next    *wire.Query    // for the upstreams
	route   *forward.Route // of next
	brief   bool           // see response.Basis.Brief
	targets int            // of CNAMEs, looked up so far
}

// plan returns the response to q, or else what Resolver.Await has to wait for.
func (in *inquiry) plan(q *wire.Query) Plan {
	in.client, in.lacking, in.targets = q, nil, 0
	version := &in.resolver.versions.All
	seen := version.Load()
	p := in.withLocalTargets(q, in.byType(q))
	if p.lack == lacksInstance && in.deniedElsewhere(q) {
		p.Response().Rcode = dns.RcodeNameError
	}
	if in.lacking != nil {
		return Plan{in.lacking, p.why}
	}
	switch o := p.outcome.(type) {
	case *Forwarding:
		o.Reply = in.replies[string(q.Key())]
	case *response.Response:
		o.Version, o.Seen, o.Brief = version, seen, in.brief
	}
	return p
}

// within plans q without the upstreams' responses.
func (in *inquiry) within(scope hostScope, q *wire.Query) Plan {
	p := in.resolver.planWithin(scope, in.set, q)
	if pending, ok := p.outcome.(*refresh); ok && in.lacking == nil {
		in.lacking = pending
	}
	if a := p.Response(); a != nil && a.Brief {
		in.brief = true
	}
	if p.isHostName() && p.missing() { // the upstreams may have other records of the name
		p.Response().Rcode, p.lack = dns.RcodeSuccess, lacksInstance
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
			in.lacking, in.next, in.route = in, q.Clone(), route
		}
		return nil
	}
	if IsFailure(in.replies[key]) {
		return nil
	}
	return records.Parse(in.replies[key], q.End())
}

// atHand returns the reply to q that takes no waiting, or nil.
func (in *inquiry) atHand(q *wire.Query) []byte {
	if reply := in.resolver.forwarder.Cached(q, nil, time.Now()); reply != nil || !in.gaveUp {
		return reply
	}
	if reply := in.resolver.forwarder.Stale(q, nil); reply != nil {
		return reply
	}
	return q.Fail(nil, dns.RcodeServerFailure, dns.ExtendedErrorCodeNetworkError)
}

// ask sends the query whose response is lacking. It blocks. No client would wait for a second timeout.
func (in *inquiry) ask(ctx context.Context) {
	began := time.Now()
	reply := in.resolver.forwarder.Reply(ctx, *in.route, in.next, nil)
	in.replies[string(in.next.Key())] = reply
	in.gaveUp = IsFailure(reply) && time.Since(began) > in.set.fwd.Timeout/2
}

func IsFailure(reply []byte) bool { return reply[3]&0xf == dns.RcodeServerFailure }

// NeedsProof reports whether the name of q is in an added domain that takes names only by a proof.
func (z *Resolver) NeedsProof(q *wire.Query) bool { return z.hosts.needsProof("*." + dotted(q.Name())) }

// LoopOf describes the loop that q would run into now, if any.
func (z *Resolver) LoopOf(q *wire.Query) error {
	set := z.set.Load()
	route := z.planWithin(hostScope{}, set, q).Route()
	if route == nil {
		return nil
	}
	domain, upstreams := z.forwarder.DomainLoop(*route, q)
	if domain == "" || z.planWithin(hostScope{proposals: true}, set, q).isHostName() {
		return nil
	}
	return fmt.Errorf("the upstream %s forwards %s back to this host, so %s has failed",
		strings.Join(upstreams, ", "), domain, dotted(q.Name()))
}
