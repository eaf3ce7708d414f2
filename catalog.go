package berth

import "time"

// Node is a host as the catalog knows it.
type Node struct {
	ID              string // UUID, may be empty for nodes registered by hand
	Name            string `json:"Node" codec:"Node"`
	Address         string // IP or host name
	Datacenter      string
	TaggedAddresses map[string]string
	Meta            map[string]string
	CreateIndex     uint64
	ModifyIndex     uint64

	// Forgotten lists services and checks that were deregistered in the catalog, until the node's agent
	// has removed them, too.
	Forgotten []Forgotten `json:"-" codec:",omitempty"`
}

// Forgotten is an instance or a check that its agent must not register again.
type Forgotten struct {
	ServiceID string `codec:",omitempty"` // either this or CheckID is set
	CheckID   string `codec:",omitempty"`
	Owner     string `codec:",omitempty"` // metadata MetaOwner of the instance
}

// ServiceInstance is one address:port under a service name, on one node.
type ServiceInstance struct {
	Node              string `json:"-" codec:"Node"` // name of its node
	Kind              string `json:",omitempty"`
	ID                string // unique on the node
	Name              string `json:"Service" codec:"Service"`
	Tags              []string
	Address           string                    // IP or host name; "" is the node's
	TaggedAddresses   map[string]ServiceAddress `json:",omitempty"`
	Meta              map[string]string
	Port              int    `json:",omitempty"`
	SocketPath        string `json:",omitempty"`
	Weights           *Weights
	EnableTagOverride bool
	CreateIndex       uint64
	ModifyIndex       uint64
}

// ServiceAddress is an address and port under a tag such as "lan_ipv4".
type ServiceAddress struct {
	Address string `key:"address" doc:"address"`
	Port    int    `key:"port" doc:"port"`
}

// Weights are an instance's SRV weights, 0 to 65535, by its health.
type Weights struct {
	Passing int `key:"passing" initial:"1" doc:"weight of a passing instance"`
	Warning int `key:"warning" initial:"1" doc:"weight of an instance in warning"`
}

// Check statuses.
const (
	StatusPassing  = "passing"
	StatusWarning  = "warning"
	StatusCritical = "critical"
	StatusAny      = "any" // in queries only
	StatusMaint    = "maintenance"
)

// Check IDs with a fixed meaning.
const (
	NodeHealthCheckID        = "serfHealth"
	NodeHealthCheckName      = "Serf Health Status"
	NodeMaintenanceCheckID   = "_node_maintenance"
	ServiceMaintenancePrefix = "_service_maintenance:"
	DockerCheckPrefix        = "docker:" // before a service ID: the check that reports its container's state
	ConsulServiceID          = "consul"
	ConsulServiceName        = "consul"
)

// Check is the health check of a node (ServiceID empty) or of a service instance, with its
// latest result, as the catalog knows it.
type Check struct {
	Node        string
	CheckID     string // unique on the node
	Name        string
	Status      string
	Notes       string
	Output      string
	ServiceID   string
	ServiceName string
	ServiceTags []string
	Type        string
	Interval    string
	Timeout     string
	ExposedPort int
	Definition  CheckTarget
	CreateIndex uint64
	ModifyIndex uint64

	// DeregisterAfter is DeregisterCriticalServiceAfter of a check that an agent runs. The Definition of
	// such a check is empty, as in Consul, except for the target of an alias.
	DeregisterAfter Duration `json:"-" codec:",omitempty"`
	// CriticalSince is when the check became critical, in Unix nanoseconds; 0 when it is not critical.
	// The catalog sets it.
	CriticalSince int64 `json:"-" codec:",omitempty"`
	// StatusSince is since when the check has its status, in Unix nanoseconds; 0 when that is not known. The
	// catalog sets it.
	StatusSince int64 `json:"-" codec:",omitempty"`
	// Until is when a maintenance ends by itself, in Unix nanoseconds; 0 is never.
	Until int64 `json:",omitempty" codec:",omitempty"`
	// By is the AccessorID of the token that asked for a maintenance; "" without a token.
	By string `json:",omitempty" codec:",omitempty"`
}

// HealthEntry is an instance with its node, and with the checks of both.
type HealthEntry struct {
	Node    *Node
	Service *ServiceInstance
	Checks  []*Check
}

// Status is the worst status among the entry's checks; passing when it has none.
func (e *HealthEntry) Status() string { return WorstStatus(e.Checks) }

// WorstStatus returns the worst status among checks: critical, warning or passing.
func WorstStatus(checks []*Check) string {
	worst := StatusPassing
	for _, c := range checks {
		switch c.Status {
		case StatusCritical:
			return StatusCritical
		case StatusWarning:
			worst = StatusWarning
		}
	}
	return worst
}

// NodeServices is a node with all its services and checks.
type NodeServices struct {
	Node     *Node
	Services []*ServiceInstance
	Checks   []*Check
}

// Fleet is the catalog, or what has changed of it since an index.
type Fleet struct {
	Whole bool // Nodes are all nodes; otherwise they replace what the reader has of them
	Nodes []*NodeServices
}

// Registration puts a node, an instance and checks into the catalog, or replaces them there. What it
// leaves out stays as it is. A registration without a change raises no index.
type Registration struct {
	ID              string
	Node            string
	Address         string
	Datacenter      string
	TaggedAddresses map[string]string
	NodeMeta        map[string]string
	Service         *ServiceInstance
	Check           *Check
	Checks          []*Check
	SkipNodeUpdate  bool
}

// Deregistration removes from the catalog a check (CheckID), an instance with its checks (ServiceID), or a
// node with everything on it (neither). It is no error when the catalog does not have it.
type Deregistration struct {
	Node       string
	Datacenter string
	Address    string // accepted for old clients, ignored
	ServiceID  string
	CheckID    string

	// Owner, when set, must equal the instance's metadata MetaOwner, or nothing is removed. So the end of
	// an old container never removes the instance of its successor.
	Owner string `json:",omitempty"`

	// Forget also adds an entry to Node.Forgotten, so that the node's agent does not register the same
	// again. Forgotten removes only that entry: the agent sets it afterwards.
	Forget    bool `json:"-" codec:",omitempty"`
	Forgotten bool `json:"-" codec:",omitempty"`

	// Overdue removes the service of check CheckID, if that check has been critical for longer than its
	// DeregisterAfter. The leader sets it when the node's agent is not alive.
	Overdue bool `json:"-" codec:",omitempty"`
}

// CatalogOp is one operation of a catalog write: either Register or Deregister is set.
type CatalogOp struct {
	Register   *Registration   `json:",omitempty"`
	Deregister *Deregistration `json:",omitempty"`
	Origin     Origin          `json:",omitzero"`
}

// Metadata keys under the reserved prefix; users cannot set them.
const (
	MetaPrefix      = "berth-"
	MetaSource      = "berth-source"    // source of the definition: "docker"
	MetaOwner       = "berth-owner"     // <engine id>/<container id>/<started-at>, see Deregistration.Owner
	MetaContainer   = "berth-container" // first 12 characters of the container ID
	MetaImage       = "berth-image"
	MetaProto       = "berth-proto"
	MetaPort        = "berth-port" // the container's port, if complete DNS names lead to it under another number
	MetaEngine      = "berth-engine"
	MetaStarted     = "berth-started"
	MetaOrigName    = "berth-original-name"
	MetaDNSTTL      = "berth-dns-ttl" // duration: DNS TTL of the instance's service
	MetaNames       = "berth-names"   // see DNSNames
	MetaNodeVersion = "consul-version"
)

// MetaContainerName is the metadata key with a container's name, if SERVICE_ID has taken that out of the instance's ID.
const MetaContainerName = "berth-container-name"

// MetaDNSHold is the metadata key with which a service opts out of dns_config.hold_last_healthy, by
// the value "false". It has no reserved prefix, so that every source can set it.
const MetaDNSHold = "dns_hold"

// The metadata keys that say which instances DNS returns. Every source can set them.
const (
	MetaDNSBackup = "dns_backup" // "true": only while no regular instance is healthy
	MetaDNSPrefer = "dns_prefer" // "host": those of the client's host, while one is healthy
	MetaDNSLimit  = "dns_limit"  // the most addresses in a response
)

// Change says what a write has changed in the catalog. Exactly one member is set.
type Change struct {
	Service string // the instances of this service, their checks or their nodes
	Node    string // this node or its check serfHealth
	Host    string // an instance got or lost this complete DNS name
	All     bool   // the whole catalog
	ACL     bool   // tokens, roles, policies or the mode of access control

	// ACLObject accompanies a change with ACL, once for each object: the ID of a policy or role, the AccessorID of a
	// token, or "settings". It is in lower case.
	ACLObject string

	Domains bool // the domains of `berth domain`
}

// Usage has the size of the catalog.
type Usage struct {
	Nodes            int
	Services         int
	ServiceInstances int
}

// Consistency of a read.
type Consistency string

// Read modes. In default mode the leader answers, in consistent mode the leader answers after it has
// checked that it still leads, and in stale mode any replica may answer.
const (
	ConsistencyDefault    Consistency = "leader"
	ConsistencyConsistent Consistency = "consistent"
	ConsistencyStale      Consistency = "stale"
)

// QueryOptions of a catalog, health, KV or session read.
type QueryOptions struct {
	MinIndex    uint64        // if above 0, wait until the result's index is larger
	MaxWait     time.Duration // longest wait; 0 is 5 min, and at most 10 min
	Consistency Consistency   // "" is ConsistencyDefault
	NodeMeta    map[string]string
	Near        string // name of the node by whose distance to sort
	Token       string // of the HTTP request, for stores other than berth's own

	// Wake and WakeToo end a wait when one is closed; the error is then ErrWoken.
	Wake, WakeToo <-chan struct{}

	// IndexFloor is what the caller raises lower indexes to, so a MinIndex up to it need not come from the result.
	IndexFloor uint64

	// Replaced is the highest index that a restore has undone at the leader; nil: this agent's own state says.
	Replaced *uint64

	// Deprecated: Instances has no effect. A waiting list of services ends at every change of an instance or node.
	Instances bool

	// Live reads what the agent's DNS has, which includes what hosts have told it without a leader. The read does not
	// wait, and its index is 1.
	Live bool
}

// QueryMeta describes the result of a read.
type QueryMeta struct {
	Index       uint64 // never 0
	LastContact time.Duration
	KnownLeader bool
}

// Name is the owner of an IP address: a node, or a service on it.
type Name struct {
	Node    string
	Service string
}

// Route says where a request has to run. The zero value is any server of this datacenter.
type Route struct {
	Datacenter string        // "" is this datacenter
	Node       string        // on the agent of this node; the members below then have no meaning
	Leader     bool          // on the leader
	Stale      bool          // on any replica, also that of this agent
	MaxStale   time.Duration // with Stale: longest time since the replica heard from the leader; 0 is no limit
	Servers    bool          // with Stale: on a server, because client agents have only nodes, services and checks
	Began      time.Time     // of a blocking query, so that its wait does not start anew at another agent; else zero
}
