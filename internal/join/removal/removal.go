// Package removal has what the agent and the CLI exchange when a host goes out of its cluster, or comes back.
package removal

import "errors"

// ErrVoteRemains is the result of a leave that has reached gossip, but not raft.
var ErrVoteRemains = errors.New("this server has left but still has its vote")

// Returning is the text of the error with which a host that had left responds to its first join.
const Returning = "this agent had left its cluster, and starts again as a member: repeat the request"

// Path is followed by a node's name. GET returns the Plan, and PUT carries it out.
const Path = "/v1/operator/remove/"

// AllHosts stands in place of a node's name for a whole datacenter.
const AllHosts = "*"

// Plan describes the removal of a host, or of AllHosts.
type Plan struct {
	Node, Datacenter string
	Server           bool
	Status           string   // in gossip, or "gone"
	Hosts            []string `json:",omitempty"` // what AllHosts stands for

	Steps         []string // in their order
	LastInstances []string // services that have no instance on another host
	Notes         []string // sentences about what the removal leaves to the operator
}
