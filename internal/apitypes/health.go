package apitypes

import (
	"berth"
)

// HealthEntry is an instance with its node and checks.
type HealthEntry struct {
	Node    *Node
	Service *NodeService
	Checks  []*berth.Check
}

// Undrained is where the instances of a service are still in use.
type Undrained struct {
	Instances []UndrainedInstance
	Silent    []string // live agents that did not respond
	Failed    []string `json:",omitempty"` // agents that gossip has marked failed, which are not asked
}

// UndrainedInstance is an instance that some agents still return.
type UndrainedInstance struct {
	Node, ServiceID string
	Agents          []string // whose replica has the instance without a drain
}

// StatusHealth is the response of /v1/status/health.
type StatusHealth struct {
	Problems []string
	Warnings []string `json:",omitempty"`
}
