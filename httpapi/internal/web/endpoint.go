package web

// Placement says where requests for an endpoint run.
type Placement int

// The placements.
const (
	OnAgent         Placement = iota // on the agent that was asked
	OnAgentOrDC                      // there, unless dc= names another datacenter
	OnNode                           // there, unless node= names the agent of another node, in the datacenter of dc=
	OnServer                         // on any server of the datacenter
	OnRead                           // by the read mode: on the leader or on any replica
	OnWrite                          // on the leader
	OnLeaderOrAgent                  // on the leader; without one, on the agent that was asked
)

// String describes the placement as docs/reference/http-api.md does.
func (p Placement) String() string {
	return [...]string{"agent", "agent, or dc=", "agent, or node=", "any server", "by read mode", "leader", "leader; without one, agent"}[p]
}

// Endpoint has the columns of the route table that decide how a call reads, authorizes and responds.
type Endpoint struct {
	Path      string
	Place     Placement
	Need      Need // what the client's token must allow
	Limit     BodyLimit
	Tenancy   Tenancy
	Effective bool // the response has the header X-Consul-Effective-Consistency
	Discovery bool // discovery_max_stale applies
	Live      bool // ?live applies
	Cacheable bool // ?cached applies
	Binary    bool // an empty response to PUT has the type application/octet-stream
}
