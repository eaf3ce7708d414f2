package resolve

import (
	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/failoverdc"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// Plan is what a source has decided about a query, and why.
type Plan struct {
	// outcome is a *response.Response, or else what it takes to get one: a *Forwarding, an *alias to follow, a
	// *remoteQuery, or a *refresh or an *inquiry to wait for.
	outcome any
	why
}

// Forwarding sends a query to upstreams.
type Forwarding struct {
	forward.Route
	Fallback *response.Response // the response unless an upstream knows the name; may be nil
	Reply    []byte             // what the upstreams have replied already; may be nil
}

// alias is a CNAME to a host name, whose records Resolver.follow adds.
type alias struct {
	build  *build
	target string
	ttl    uint32
}

// remoteQuery takes a query to another datacenter, or executes a prepared query.
type remoteQuery struct {
	build *build
	name  catalogName
}

// refresh waits for the instances of a failover datacenter. Then the query is planned again.
type refresh struct {
	*failoverdc.Refresh
	set *Settings
}

// why has the facts behind a plan. They are values that the source has anyway, so they cost a query nothing.
type why struct {
	source     berth.DNSSource
	match      string // the domain, name or wildcard by which the source has claimed the name
	service    string // whose instances the response is about
	datacenter string // of those instances

	forwarded *Forwarding // whose reply the response is made from
	aliasOf   string      // the target of a CNAME that the response omits

	claim claim // of a host name
	lack  lack
}

// claim is the right by which containers have a host name.
type claim uint8

const (
	declared       claim = iota // a label or a definition is enough
	proven                      // a proxy has served the name, which holds for no alias of it
	partlyProven                // that proof is of a path or a wildcard, so other addresses of the name come first
	proposed                    // no proxy has served the name, so other addresses come first
	proposedInVain              // the same, and the proposer's host has seen such an address
)

func (c claim) isProven() bool { return c == proven || c == partlyProven }

// lack is what a name without records lacks.
type lack uint8

const (
	lacksInstance lack = iota + 1 // no instance of a host name is usable, and only the upstreams can tell NODATA from NXDOMAIN
	lacksPort                     // no instance serves this SRV name
	lacksUpstream                 // the query must not be forwarded
	lacksBinding                  // see withoutPublicBinding
)

func respond(a *response.Response) Plan { return Plan{outcome: a} }

// once keeps a response from being stored.
func once(a *response.Response) *response.Response {
	a.Once = true
	return a
}

// onceIf applies once to the plan's response, if it has one and the condition holds.
func (p Plan) onceIf(condition bool) Plan {
	if a := p.Response(); a != nil && condition {
		once(a)
	}
	return p
}

// matching notes by which domain or name a source has claimed a query.
func (p Plan) matching(name string) Plan {
	p.match = name
	return p
}

// Undecided reports whether this is the zero Plan, for which no source has been asked.
func (p Plan) Undecided() bool { return p.outcome == nil }

// Response returns the response if it is ready, or else nil.
func (p Plan) Response() *response.Response {
	a, _ := p.outcome.(*response.Response)
	return a
}

// Forwarding returns the outcome if the query only has to be forwarded, or else nil.
func (p Plan) Forwarding() *Forwarding {
	f, _ := p.outcome.(*Forwarding)
	return f
}

// Route returns the upstreams that the plan waits for, or nil.
func (p Plan) Route() *forward.Route {
	switch o := p.outcome.(type) {
	case *Forwarding:
		return &o.Route
	case *inquiry:
		return o.route
	}
	return nil
}

func (p Plan) isHostName() bool { return p.source == berth.FromHostName }

func (p Plan) isAlias() bool {
	_, ok := p.outcome.(*alias)
	return ok
}

// missing reports whether the plan is NXDOMAIN.
func (p Plan) missing() bool {
	a := p.Response()
	return a != nil && a.Rcode == dns.RcodeNameError
}

// hasRecords reports whether a local plan is an alias, or has more than CNAMEs.
func (p Plan) hasRecords() bool {
	if a := p.Response(); a != nil && a.Count() > 0 {
		return wire.Get16(a.Record(a.Count()-1).Body, 0) != dns.TypeCNAME
	}
	return p.isAlias()
}
