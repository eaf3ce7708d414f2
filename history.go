package berth

import (
	"context"
	"time"
)

// HistoryEntry is one change in the history of the catalog.
type HistoryEntry struct {
	Number    uint64    // grows from entry to entry, with gaps
	Index     uint64    // of the write that made the change
	Time      time.Time // of that write
	Kind      string    // KindRegistered ...
	Node      string
	Service   string `codec:",omitempty"` // "" is the node itself
	ServiceID string `codec:",omitempty"`
	Container string `codec:",omitempty"` // name, or its ID when the name is not known
	Before    string `codec:",omitempty"` // status before
	Status    string `codec:",omitempty"` // status since then: passing, warning, critical or maintenance
	Text      string `codec:",omitempty"` // one line
	Cause     string // CauseContainer ...
	By        string `json:",omitempty" codec:",omitempty"` // AccessorID of the token that asked for the change
	ByName    string `json:",omitempty" codec:"-"`          // description of that token now

	ContainerID string `json:"-" codec:",omitempty"` // its beginning
	// ContainerName is set by the HTTP API if ServiceID lacks the container's name. Container is then the container's ID.
	ContainerName string `json:",omitempty" codec:"-"`
}

// Values of HistoryEntry.Kind.
const (
	KindRegistered   = "registered"
	KindChanged      = "changed"
	KindDeregistered = "deregistered"
	KindHealth       = "health"   // another status
	KindDrained      = "drained"  // maintenance began
	KindReturned     = "returned" // maintenance ended
	KindFailover     = "failover" // a service with a failover has lost its last healthy instance, which was on Node
	KindFailback     = "failback" // it has one again
)

// Values of HistoryEntry.Cause.
const (
	CauseContainer = "container" // something happened to the container
	CauseFile      = "file"      // a definition in a configuration file
	CauseAPI       = "api"
	CauseCheck     = "check"  // the result of a health check
	CauseGossip    = "gossip" // the node's agent came, fell silent or left
	CauseAgent     = "agent"  // anything else that an agent does
)

// Origin says why the catalog is changed, for its history. Members that are not known are empty.
type Origin struct {
	Cause string `codec:",omitempty"`
	By    string `codec:",omitempty"` // AccessorID of the token that asked
	Text  string `codec:",omitempty"` // more about the cause, for people
}

type askerKey struct{}

// WithAsker returns a context for changes that the token with this AccessorID asks for.
func WithAsker(ctx context.Context, accessor string) context.Context {
	return context.WithValue(ctx, askerKey{}, accessor)
}

// AskedThrough is the Origin of a change that a client of the API asks for.
func AskedThrough(ctx context.Context) Origin {
	by, _ := ctx.Value(askerKey{}).(string)
	return Origin{Cause: CauseAPI, By: by}
}

// HistoryFilter selects entries of the history.
type HistoryFilter struct {
	After uint64    // only entries with a larger Number
	Since time.Time // only entries of that time and later ones
	// About is a service, node, container or instance ID, or the beginning of a container ID; "" is everything. About a
	// service also selects what happened to the nodes that have it.
	About string
}
