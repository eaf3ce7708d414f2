// Package operatorapi serves /v1/operator and /v1/snapshot.
package operatorapi

import (
	"context"
	"io"
	"log/slog"
	"net/http"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/join/hostcert"
)

// Config is what the handlers need.
type Config struct {
	Logger        *slog.Logger
	Store         Store
	Datacenter    string
	Certificates  Certificates  // nil: the store has none
	Remover       Remover       // nil: hosts cannot be removed
	ClientRemover ClientRemover // nil: only one at a time
	Verifier      Verifier      // nil: there are no servers to compare

	// Backup describes this server's scheduled backups; nil: there are none.
	Backup func() apitypes.Backup
	// AcceptDatacenter pins the cluster that runs under a name, and returns its ID; nil: there is no federation.
	AcceptDatacenter func(ctx context.Context, name string) (string, error)
	// LostByAccepting lists the ACL objects that AcceptDatacenter would delete; nil: an accept needs no ?force.
	LostByAccepting func(ctx context.Context, name string) ([]string, error)
}

// Store is the part of the store that these endpoints use.
type Store interface {
	// Service returns all instances of a service, healthy or not. While nothing changes, it returns the
	// same slice; a slice never changes.
	Service(ctx context.Context, name string, q berth.QueryOptions) ([]*berth.HealthEntry, berth.QueryMeta, error)
	// Datacenters lists this datacenter first, then the others by distance.
	Datacenters() []string
	RaftConfiguration(ctx context.Context) ([]berth.Server, uint64, error)
	RaftRemovePeer(ctx context.Context, id, address string) error
	TransferLeader(ctx context.Context, id string) error
	AutopilotConfig() (berth.AutopilotConfig, error)
	SetAutopilotConfig(ctx context.Context, c berth.AutopilotConfig, cas bool) (bool, error)
	AutopilotHealth() (berth.AutopilotHealth, error)
	Keyring(ctx context.Context, op, key string, relay int, localOnly bool) ([]berth.KeyringResponse, error) // list, install, use, remove
	Usage(ctx context.Context, q berth.QueryOptions) (berth.Usage, berth.QueryMeta, error)
	SnapshotSave(ctx context.Context, w io.Writer) error
	SnapshotRestore(ctx context.Context, r io.Reader) error
	ACLMode() string // in force: berth.ACLOff, ...
	// Forward sends a request to the agent where it has to run, and returns true when it has written an
	// answer: that of the other agent, or an error because there is none. It returns false, and has
	// written nothing, when the request has to run here.
	Forward(w http.ResponseWriter, r *http.Request, route berth.Route) bool
}

// Certificates manages the host certificates of a cluster.
type Certificates interface {
	Status() hostcert.Status
	Enable(context.Context) (hostcert.Status, error) // takes the next step of a conversion
	Rotate(context.Context) error                    // replaces the gossip key
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers {
	return &Handlers{cfg: cfg}
}
