// Package removal has what the agent and the CLI exchange when a host goes out of its cluster, or comes back.
package removal

import (
	"errors"
	"time"

	"berth"
)

// ErrVoteRemains is the result of a leave that has reached gossip, but not raft.
var ErrVoteRemains = errors.New("this server has left but still has its vote")

// ErrQuorum refuses to end a vote that the other servers need.
var ErrQuorum = berth.Invalid("that would break the quorum")

// Returning is the text of the error with which a host that had left responds to its first join.
const Returning = "this agent had left its cluster, and starts again as a member: repeat the request"

// Path is followed by a node's name. GET returns the Plan, and PUT carries it out.
const Path = "/v1/operator/remove/"

// AllHosts stands in place of a node's name for a whole datacenter.
const AllHosts = "*"

// ClientsPath is Path for Clients, which the parameters node, silent-for and attended describe.
const ClientsPath = "/v1/operator/remove-clients"

// Clients selects clients of the server's own datacenter, for a removal with one key rotation.
type Clients struct {
	Nodes []string
	// SilentFor selects the clients that have been silent for this long; with Nodes, only among those.
	SilentFor *time.Duration
	// Attended says that a person confirms the plan, and so can tell whether the server is cut off.
	Attended bool
}

// Plan describes the removal of a host, of AllHosts, or of Clients, for which Node is empty.
type Plan struct {
	Node, Datacenter string
	Server           bool
	Status           string   // in gossip, or "gone"
	Hosts            []string `json:",omitempty"` // what AllHosts or Clients stands for

	Steps         []string // in their order
	LastInstances []string // services that have no instance on another host
	Notes         []string // sentences about what the removal leaves to the operator
}
