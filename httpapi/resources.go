package httpapi

import (
	"context"
	"io"
	"log/slog"
	"net/http"

	"github.com/hashicorp/go-metrics"

	"berth"
	"berth/httpapi/internal/domainapi"
	"berth/httpapi/internal/failoverapi"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/operatorapi"
	"berth/httpapi/internal/statusapi"
	"berth/internal/acl"
	"berth/internal/join/hostcert"
)

// Store has everything that all agents of a datacenter share. Handlers never change the values that a
// read returns. A read with MinIndex waits until the index of its result is larger.
type Store interface {
	catalogStore
	registrationStore
	healthStore
	kvStore
	sessionStore
	eventStore
	txnStore
	coordinateStore
	queryStore
	statusStore
	operatorStore
	snapshotStore
	memberStore
	aclStore
	forwarder
	Stats() map[string]map[string]string
}

type catalogStore interface {
	Nodes(ctx context.Context, q berth.QueryOptions) ([]*berth.Node, berth.QueryMeta, error)
	// Node finds a node by its name or the beginning of its ID; nil when there is none.
	Node(ctx context.Context, nameOrIDPrefix string, q berth.QueryOptions) (*berth.NodeServices, berth.QueryMeta, error)
	Services(ctx context.Context, q berth.QueryOptions) (map[string][]string, berth.QueryMeta, error)
	// Service returns all instances of a service, healthy or not. While nothing changes, it returns the
	// same slice; a slice never changes.
	Service(ctx context.Context, name string, q berth.QueryOptions) ([]*berth.HealthEntry, berth.QueryMeta, error)
	// Fleet returns all nodes with what is on them, or with MinIndex those with changes after that.
	Fleet(ctx context.Context, q berth.QueryOptions) (berth.Fleet, berth.QueryMeta, error)
	History(ctx context.Context, f berth.HistoryFilter, q berth.QueryOptions) ([]*berth.HistoryEntry, berth.QueryMeta, error) // newest first
	// Datacenters lists this datacenter first, then the others by distance.
	Datacenters() []string
}

type registrationStore interface {
	Register(ctx context.Context, r *berth.Registration) error
	Deregister(ctx context.Context, d *berth.Deregistration) error
}

type healthStore interface {
	NodeChecks(ctx context.Context, node string, q berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error)
	ServiceChecks(ctx context.Context, service string, q berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error)
	StateChecks(ctx context.Context, status string, q berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error)
}

type kvStore interface {
	KVGet(ctx context.Context, key string, q berth.QueryOptions) (*berth.KVEntry, berth.QueryMeta, error) // nil: missing
	KVList(ctx context.Context, prefix string, q berth.QueryOptions) ([]*berth.KVEntry, berth.QueryMeta, error)
	KVKeys(ctx context.Context, prefix, separator string, q berth.QueryOptions) ([]string, berth.QueryMeta, error)
	KVApply(ctx context.Context, op berth.KVOp) (bool, error)
}

type sessionStore interface {
	Session(ctx context.Context, id string, q berth.QueryOptions) (*berth.Session, berth.QueryMeta, error) // nil: unknown
	Sessions(ctx context.Context, node string, q berth.QueryOptions) ([]*berth.Session, berth.QueryMeta, error)
	SessionCreate(ctx context.Context, s *berth.Session) (id string, err error)
	SessionDestroy(ctx context.Context, id string) error
	SessionRenew(ctx context.Context, id string) (*berth.Session, error) // berth.ErrSessionNotFound
}

type eventStore interface {
	FireEvent(ctx context.Context, e *berth.UserEvent) error // sets the event's ID
	Events() []*berth.UserEvent                              // oldest first
	EventsChanged() <-chan struct{}                          // closed at the next event
}

type txnStore interface {
	Txn(ctx context.Context, ops []berth.TxnOp) (berth.TxnResponse, error)
	TxnRead(ctx context.Context, ops []berth.TxnOp, q berth.QueryOptions) (berth.TxnResponse, berth.QueryMeta, error)
}

type coordinateStore interface {
	Coordinates(ctx context.Context, node string, q berth.QueryOptions) ([]berth.NodeCoordinate, berth.QueryMeta, error)
	DatacenterCoordinates() []berth.DatacenterCoordinates
	CoordinateUpdate(ctx context.Context, c berth.NodeCoordinate) error
}

type queryStore interface {
	Query(ctx context.Context, idOrName string, q berth.QueryOptions) (*berth.PreparedQuery, berth.QueryMeta, error) // nil: unknown
	Queries(ctx context.Context, q berth.QueryOptions) ([]*berth.PreparedQuery, berth.QueryMeta, error)
	QueryApply(ctx context.Context, verb string, q *berth.PreparedQuery) (id string, err error) // create, update, delete
	QueryExecute(ctx context.Context, idOrName string, from berth.QuerySource, limit int) (*berth.QueryResult, berth.QueryMeta, error)
	QueryExplain(ctx context.Context, idOrName string) (*berth.PreparedQuery, error)
}

type statusStore interface {
	Leader() string // host:port, or ""
	Peers() []string
}

type operatorStore interface {
	RaftConfiguration(ctx context.Context) ([]berth.Server, uint64, error)
	RaftRemovePeer(ctx context.Context, id, address string) error
	TransferLeader(ctx context.Context, id string) error
	AutopilotConfig() (berth.AutopilotConfig, error)
	SetAutopilotConfig(ctx context.Context, c berth.AutopilotConfig, cas bool) (bool, error)
	AutopilotHealth() (berth.AutopilotHealth, error)
	Keyring(ctx context.Context, op, key string, relay int, localOnly bool) ([]berth.KeyringResponse, error) // list, install, use, remove
	Usage(ctx context.Context, q berth.QueryOptions) (berth.Usage, berth.QueryMeta, error)
}

type snapshotStore interface {
	SnapshotSave(ctx context.Context, w io.Writer) error
	SnapshotRestore(ctx context.Context, r io.Reader) error
}

type memberStore interface {
	Members(wan bool) []berth.Member
	LocalMember() berth.Member
	Coordinate() *berth.Coordinate
	Join(addrs []string, wan bool) (int, error)
	Leave(ctx context.Context) error
	ForceLeave(node string, prune, wan bool) error
}

// aclStore has the objects of access control. The API sends writes of what all datacenters share to the primary one.
type aclStore interface {
	// Rights returns what a token may do; "" is a client without one. The error is berth.ErrACLNotFound for an unknown or
	// expired token, or says that no server could be asked.
	Rights(ctx context.Context, secret string) (*acl.Rights, error)
	ACLMode() string                     // in force: berth.ACLOff, ...
	AgentRights(node string) *acl.Rights // what an agent may do when it asks for itself
	RightsChanged() <-chan struct{}      // closed when some token, role or policy changes next
	Note(u berth.ACLUse)                 // counts a request that mode deny would refuse

	ACLPolicies(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLPolicy, berth.QueryMeta, error) // by name
	ACLRoles(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLRole, berth.QueryMeta, error)      // by name
	ACLTokens(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLToken, berth.QueryMeta, error)    // by AccessorID
	ACLToken(ctx context.Context, accessor string, q berth.QueryOptions) (*berth.ACLToken, berth.QueryMeta, error)
	ACLWrite(ctx context.Context, op berth.ACLOp) (stored berth.ACLOp, err error) // berth.ErrACLNotFound for the delete of what is not there
	ACLBootstrap(ctx context.Context, secret string) (*berth.ACLToken, error)     // the first management token; with secret "" it gets one
	ACLStatus(ctx context.Context) (berth.ACLStatus, error)                       // at a server
	ACLReplication() berth.ACLReplication                                         // at the leader
	ACLAdopt(ctx context.Context) error                                           // at the leader
	ACLUses(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLUse, berth.QueryMeta, error)
	ACLForgetUses(ctx context.Context, accessor string) error // "": of all tokens
}

type forwarder interface {
	// Forward sends a request to the agent where it has to run, and returns true when it has written an
	// answer: that of the other agent, or an error because there is none. It returns false, and has
	// written nothing, when the request has to run here.
	Forward(w http.ResponseWriter, r *http.Request, route berth.Route) bool
}

// Agent registers and checks the services of this host; *agent.Agent implements it.
type Agent interface {
	Services() []*berth.ServiceInstance // sorted by ID
	RegisterService(ctx context.Context, def *berth.ServiceDefinition, replaceChecks bool) error
	DeregisterService(ctx context.Context, id string) error                        // berth.ErrUnknownService
	ServiceMaintenance(ctx context.Context, id string, m *berth.Maintenance) error // nil ends it; berth.ErrUnknownService

	Checks() []*berth.Check                                              // sorted by CheckID
	RegisterCheck(ctx context.Context, def *berth.CheckDefinition) error // berth.ErrUnknownService for its ServiceID
	DeregisterCheck(ctx context.Context, id string) error                // berth.ErrUnknownCheck
	UpdateTTL(id, status, output string) error                           // berth.ErrUnknownCheck, berth.ErrNotTTL

	NodeMaintenance(ctx context.Context, m *berth.Maintenance) error
	Forget(ctx context.Context, d *berth.Deregistration) bool // removes what a catalog deregistration names
	Watch() <-chan struct{}                                   // closed at the next change
}

// Explainer reports what is registered of each container, and why.
type Explainer interface {
	Explain(container string) []berth.ContainerReport // by name, ID or beginning of an ID; "" is all
	Trouble() error                                   // why containers may be missing or shown as last seen
	Engine() string                                   // ID of the Docker engine; "" is not known yet
}

// Tokens are the tokens that are configured for this agent.
type Tokens interface {
	UserToken() string           // for requests without a token; "" is the anonymous token
	Recovery(secret string) bool // is this the token that works without servers?
	// SetToken replaces the token of a kind: default, agent, agent_recovery, replication,
	// config_file_service_registration or dns.
	SetToken(kind, token string) error
}

// Certificates manages the host certificates of a cluster.
type Certificates interface {
	Status() hostcert.Status
	Enable(context.Context) (hostcert.Status, error) // takes the next step of a conversion
	Rotate(context.Context) error                    // replaces the gossip key
	RightsOfHash(ctx context.Context, hash string) (*acl.Rights, error)
}

// Metrics has the agent's metrics of the last minutes; *metrics.InmemSink implements it.
type Metrics interface {
	// DisplayMetrics returns the last complete interval; it does not write to w.
	DisplayMetrics(w http.ResponseWriter, r *http.Request) (any, error)
	// Stream encodes each interval when it is complete, until ctx ends.
	Stream(ctx context.Context, encoder metrics.Encoder)
}

// Logs is the agent's log.
type Logs interface {
	// Watch returns new lines at and above a level, as text or JSON, each with its line break. The log
	// does not wait for readers: a slow one loses lines. stop closes lines.
	Watch(level slog.Level, asJSON bool) (lines <-chan []byte, stop func())
}

// The types of optional fields of Config. They are no aliases, because the exported API has had them here.
type (
	agentLookup    interface{ model.AgentIndex }
	nodePartReader interface{ model.NodeParts }
	instanceReader interface{ model.InstanceIndex }
	failoverStore  interface{ failoverapi.Failovers }
	domainStore    interface{ domainapi.Store }
	problemMonitor interface{ statusapi.Monitor }
	dismissalStore interface{ statusapi.Dismissals }
	hostRemover    interface{ operatorapi.Remover }
	clientRemover  interface{ operatorapi.ClientRemover }
	stateVerifier  interface{ operatorapi.Verifier }
)
