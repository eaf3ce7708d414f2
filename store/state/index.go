package state

import (
	"sync/atomic"

	"berth"
)

// globals is the one row of its table: the index of the last change of each table, and counts.
type globals struct {
	Nodes       uint64 // rows of nodes only, not what is on them
	Services    uint64
	Checks      uint64
	KV          uint64
	Tombstones  uint64 // the newest tombstone, also after its removal
	Reaped      uint64 // the newest deletion of keys without a tombstone: that was removed, or there was none
	Sessions    uint64
	Coordinates uint64
	Queries     uint64
	Autopilot   uint64
	ACL         uint64 // policies, roles, tokens and settings
	ACLUses     uint64

	ServiceNames uint64 // service names and tags; releases up to 0.3.0 report it, and it is in the digest
	Usage        uint64 // the counts below

	// The index of services and nodes that do not exist: it grows when any service loses its last
	// instance, or any node is removed, so that a blocking query for one of them ends.
	ServiceExtinction uint64
	NodeExtinction    uint64

	NodeCount     int
	ServiceCount  int
	InstanceCount int

	History *history // nil: no entry yet

	Failovers    *failovers // nil: there never was one
	LacksQueries bool       // see Reader.HasQueries
	RoughIndexes bool       // see Reader.HasExactIndexes
}

// member is one index of globals.
type member struct {
	kind    string // its name in snapshots, which must not change
	index   *uint64
	catalog bool // replicas have it, too
}

func (g *globals) members() []member {
	return []member{
		{"nodes", &g.Nodes, true},
		{"services", &g.Services, true},
		{"checks", &g.Checks, true},
		{"service-names", &g.ServiceNames, true},
		{"usage", &g.Usage, true},
		{"service-extinction", &g.ServiceExtinction, true},
		{"node-extinction", &g.NodeExtinction, true},
		{"acl", &g.ACL, true},
		{"acl-uses", &g.ACLUses, false},
		{"kv", &g.KV, false},
		{"tombstones", &g.Tombstones, false},
		{"forgotten", &g.Reaped, false},
		{"sessions", &g.Sessions, false},
		{"coordinates", &g.Coordinates, false},
		{"queries", &g.Queries, false},
		{"autopilot", &g.Autopilot, false},
	}
}

// signal is a row that is replaced when one index of globals grows, for readers that wait for that index
// alone: the row of globals is replaced by every write.
type signal struct{}

const (
	signalUsage = "usage"
	signalACL   = "acl"
)

// serviceRow stands for a service name that has instances. It is replaced exactly when the answer to a
// health query for the name changes. So its watch fires only then, and what was computed from a row can be
// kept with the row.
type serviceRow struct {
	key       string // lower-cased name
	Index     uint64
	instances int

	entries atomic.Pointer[[]*berth.HealthEntry]
	before  atomic.Pointer[stale]      // nil when entries are computed
	tags    atomic.Pointer[[]nameTags] // the next row gets them, unless names or tags changed
}

// nameTags is a service name as it is written, and the union of its instances' tags.
type nameTags struct {
	name string
	tags []string
}

// nodeRow has the index of the last removal of an instance or check from a node. Other changes show in the
// indexes of the rows on the node.
type nodeRow struct {
	key   string // lower-cased name
	Index uint64
}

// nodeChange has an index after which neither a node nor anything on it has changed. Snapshots do not have it.
type nodeChange struct{ index uint64 }

// touchedService is what a Tx has changed of a service name so far.
type touchedService struct {
	index     uint64
	instances int
	tags      bool // names or tags changed
	dirty     dirt
}
