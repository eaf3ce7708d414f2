package apitypes

import (
	"time"

	"berth/internal/choice"
)

// FleetOf is the response of /v1/catalog/instances, with each FleetNode as an N.
type FleetOf[N any] struct {
	Whole bool // Nodes are all nodes; otherwise they replace those that the client has
	Nodes []N  // each instance repeats the failing checks of its node
	// Rules changes when states may have changed without a change of the catalog. The client then needs a Whole response.
	Rules uint32 `json:",omitempty"`
}

// FleetNode is a host with all its instances.
type FleetNode struct {
	Node       string
	Address    string
	Datacenter string
	Version    string     `json:",omitempty"` // of the agent
	Server     bool       `json:",omitempty"`
	Status     string     // of the agent: passing or critical; "" is a host without one
	Since      *time.Time `json:",omitempty"`
	Instances  []FleetInstance
}

// FleetInstance is an instance with its worst status and the checks that do not pass.
type FleetInstance struct {
	ID        string
	Service   string
	Address   string // host:port
	Tags      []string
	Source    string         // docker, config or api
	Container string         `json:",omitempty"` // first 12 characters of its ID
	Image     string         `json:",omitempty"`
	Version   string         `json:",omitempty"` // metadata "version", or the tag of the image
	Backup    bool           `json:",omitempty"` // DNS returns it only while no regular instance is healthy
	Proxied   bool           `json:",omitempty"` // Service is a host name in proxy labels, and Address is the proxy's
	Unproven  string         `json:",omitempty"` // why that proxy does not count as serving the name
	Started   string         `json:",omitempty"`
	Status    string         // passing, warning, critical or maintenance
	Since     *time.Time     `json:",omitempty"`
	Checks    []FailingCheck `json:",omitempty"` // the worst first

	ContainerName string `json:",omitempty"`

	// These are those of choice.Assessment. A verdict depends on other nodes, so only a Whole response has it.
	State           choice.State `json:",omitempty"`
	Verdict, Reason string       `json:",omitempty"`
}

// FailingCheck is a check that does not pass.
type FailingCheck struct {
	ID     string
	Name   string
	Type   string
	Status string
	Since  *time.Time `json:",omitempty"`
	Until  *time.Time `json:",omitempty"` // end of a maintenance
	Notes  string     `json:",omitempty"`
	Output string     `json:",omitempty"`
}

// Fleet is FleetOf as clients read it.
type Fleet = FleetOf[FleetNode]
