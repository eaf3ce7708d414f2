// Package agent holds this host's services and checks and keeps the catalog in sync with them.
//
// Sources (docker, config, the API) hand over definitions. The agent merges them by service ID and runs the checks. It
// writes each change to the catalog at once. Periodic anti-entropy compares all of this host's entries with the catalog,
// and repairs the differences. See DESIGN.md.
package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/agent/check"
	"berth/internal/config"
	"berth/internal/datadir"
)

// Catalog is the replicated catalog, as far as an agent needs it. Calls may take as long as
// their context lets them; they fail with berth.ErrNoLeader, berth.ErrNoServers and the like.
type Catalog interface {
	// NodeState is what the catalog has of this node (nil Node: nothing), from the leader.
	NodeState(ctx context.Context, node string) (*berth.NodeServices, error)
	// Write applies ops in order as one log entry. errs[i] is why op i was refused; errs is
	// nil when all were taken.
	Write(ctx context.Context, ops []berth.CatalogOp) (errs []error, err error)
}

// Config is what an agent needs to know. It is not changed after New.
type Config struct {
	Logger *slog.Logger

	Node            string // name of this node
	NodeID          string
	Datacenter      string
	Address         string // of the node, for the catalog
	NodeMeta        map[string]string
	TaggedAddresses map[string]string

	DataDir string // "": nothing is kept over a restart

	Catalog     Catalog
	Nodes       check.Nodes // for alias checks of other nodes; nil: those are refused
	ClusterSize func() int  // members of the datacenter, for pacing; nil: 1

	// ExitCause says how the container with this berth.MetaOwner ended, for the history. It may be nil.
	ExitCause func(owner string) string

	// AdmitHosts may refuse a definition of the API that has Hosts. ReviewHosts is called when ServicesWithHosts has
	// changed, and calls GrantHosts. If they are nil, Hosts has no effect.
	AdmitHosts  func(*berth.ServiceDefinition) error
	ReviewHosts func()

	// CheckUpdateInterval paces the replication of check output that comes with no change of
	// status: after half of it plus up to all of it at random. 0: at once.
	CheckUpdateInterval time.Duration `key:"check_update_interval" initial:"5m" doc:"interval for syncing output-only changes to the catalog"`
	CheckOutputMaxSize  int           `key:"check_output_max_size" flag:"check_output_max_size" default:"4096" valid:"1.." doc:"bytes kept of a check's output"`
	DiscardCheckOutput  bool          `key:"discard_check_output" doc:"discard check output"`

	EnableScriptChecks      bool `key:"enable_script_checks" flag:"enable-script-checks" doc:"run script checks, even from the API; unsafe if others reach the HTTP port"`
	EnableLocalScriptChecks bool `key:"enable_local_script_checks" flag:"enable-local-script-checks" doc:"run script checks from configuration files"`

	Docker check.DockerClient // of exec checks; nil: DOCKER_HOST or the default socket

	// CheckTLS has the certificate and authorities of checks with TLS; nil: none of their own.
	CheckTLS func() *tls.Config

	// Own reports whether this agent itself listens at addr: no check of a container goes there. nil: nowhere.
	Own func(network string, addr netip.AddrPort) bool

	// Sources are those that are going to call Replace, such as docker. What the catalog has of
	// them (metadata berth-source) is left alone until they do, however long that takes, so
	// that a restarted agent does not take out running containers.
	Sources []string
	// AwaitSources is how long after the start other sources are awaited like that.
	AwaitSources time.Duration `default:"2m"`
}

// Agent registers this host's services and checks in the catalog. Its methods are safe for concurrent use.
type Agent struct {
	cfg     Config
	host    *host
	sync    *syncer
	stopped chan struct{} // closed when Run is about to return
}

// New checks cfg and loads what the last run has saved in the data directory. It starts nothing.
func New(cfg Config) (*Agent, error) {
	switch {
	case cfg.Logger == nil:
		return nil, errors.New("agent: Logger is not set")
	case cfg.Catalog == nil:
		return nil, errors.New("agent: Catalog is not set")
	case cfg.Node == "":
		return nil, errors.New("agent: node name is empty")
	}
	if err := config.Complete(&cfg); err != nil {
		return nil, fmt.Errorf("agent: %w", err)
	}
	if cfg.ClusterSize == nil {
		cfg.ClusterSize = func() int { return 1 }
	}
	var err error
	if cfg.DataDir, err = datadir.Resolve(cfg.DataDir, false); err != nil {
		return nil, fmt.Errorf("agent: %w", err)
	}
	h := newHost(cfg)
	if cfg.DataDir != "" {
		if err := h.openJournals(); err != nil {
			return nil, fmt.Errorf("agent: %w", err)
		}
	}
	return &Agent{cfg: cfg, host: h, sync: newSyncer(h), stopped: make(chan struct{})}, nil
}

// Run syncs the catalog and runs the checks until ctx ends. Then it writes the last changes, for at most 2 seconds, and
// returns when everything that it started has ended.
func (a *Agent) Run(ctx context.Context) error {
	a.host.mu.Lock()
	a.host.waitEnd = time.Now().Add(a.cfg.AwaitSources)
	a.host.mu.Unlock()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return a.host.scheduler.Run(ctx) })
	g.Go(func() error { return a.sync.run(ctx) })
	g.Go(func() error { return a.host.saveLoop(ctx) })
	err := g.Wait()
	a.shutdown()
	return errors.Join(err, a.host.statuses.Close(), a.host.registrations.Close())
}

// shutdown stops timers and makes later calls fail.
func (a *Agent) shutdown() {
	a.host.close()
	close(a.stopped)
}

// Sync wakes the sync loop, also from a pause after a failure. With full the loop runs anti-entropy.
func (a *Agent) Sync(full bool) { a.sync.wake(full) }

// answerAfter is how long a caller waits at most until the catalog has its change.
const answerAfter = 2 * time.Second

// change runs f under the lock, saves what f has changed, and returns when the catalog has it. It also returns when ctx
// ends or after answerAfter: the agent goes on trying. what names the changed entry in errors.
func (a *Agent) change(ctx context.Context, what string, f func(*host) error) error {
	r, err := a.locked(ctx, f)
	if err == nil && a.host.reviewHosts() {
		r, err = a.locked(ctx, func(*host) error { return nil }) // the round that has the names too
	}
	if err != nil {
		return err
	}
	if err := a.host.registrations.Commit(); err != nil {
		return fmt.Errorf("%s: the change is made but could not be saved, so a restart would undo it: %w", what, err)
	}
	a.await(ctx.Done(), r)
	return nil
}

// locked runs f under the lock, for a client of the API, and returns the round after which the catalog has all changes.
func (a *Agent) locked(ctx context.Context, f func(*host) error) (*round, error) {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	if a.host.closed {
		return nil, berth.ErrClosed
	}
	a.host.why = berth.AskedThrough(ctx)
	defer func() { a.host.why = berth.Origin{} }()
	if err := f(a.host); err != nil {
		return nil, err
	}
	return a.sync.roundFor(), nil
}

func (a *Agent) await(gone <-chan struct{}, r *round) {
	if r == nil {
		return
	}
	select {
	case <-r.done:
	case <-time.After(answerAfter):
	case <-gone:
	case <-a.stopped:
	}
}
