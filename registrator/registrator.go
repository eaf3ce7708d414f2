package registrator

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/internal/datadir"
	"berth/internal/dockerapi"
	"berth/internal/flap"
	"berth/internal/host/platform"
	"berth/internal/problems"
	"berth/internal/signal"
	"berth/registrator/internal/engine"
	"berth/registrator/internal/newcomers"
	"berth/registrator/internal/proxyprobe"
	"berth/registrator/labels"
)

// Registrator watches a Docker engine, and hands the instances of its containers to a Sink.
type Registrator struct {
	*shared
	watcher watcher
	results chan result // inspects -> loop; as many slots as inspects in flight
	refresh trigger     // read all settings again
	prober  proxyprobe.Prober
	trials  sync.WaitGroup // goroutines of runTrial

	newcomers newcomers.Tracker
	created   time.Time

	checked <-chan struct{} // from Checker.WatchEntries while an ID is contested; belongs to the loop

	restored   sync.Once
	restoreErr error
	dismissed  atomic.Bool // the next save must be synced, since the engine does not know of a dismissal

	mu    sync.Mutex // guards state; the loop holds it while it works, never while it waits
	state state
}

// shared is what the parts of a Registrator have in common.
type shared struct {
	cfg       Config
	log       *slog.Logger
	changes   flap.Log // of instances
	labels    *labels.Reader
	clock     *engine.Clock
	stats     counters
	addresses addressBook
	dirty     *dirtySet
	relist    trigger // list the containers now
	reconnect trigger // the event stream is not complete

	worked signal.Broadcast // see Watch
	save   trigger          // write docker.json
	topology
}

// trigger asks a goroutine to do something. fire never waits; several calls before the goroutine reacts count as one.
type trigger chan struct{}

func newTrigger() trigger { return make(trigger, 1) }

func (t trigger) fire() {
	signal.Wake(t)
}

// New checks cfg. It starts nothing and does not talk to Docker.
func New(cfg Config) (*Registrator, error) {
	prober := newProber(cfg)
	cfg.connect()
	if err := errors.Join(cfg.missing(), cfg.Complete()); err != nil {
		return nil, fmt.Errorf("registrator: %w", err)
	}
	settings, err := labels.NewReader(cfg.Options, httpGet)
	if err != nil {
		return nil, fmt.Errorf("registrator: %w", err)
	}
	if cfg.DataDir, err = datadir.Resolve(cfg.DataDir, false); err != nil {
		return nil, fmt.Errorf("registrator: %w", err)
	}
	sh := &shared{cfg: cfg, log: cfg.Logger.With("part", "registrator"), labels: settings, clock: engine.NewClock(),
		dirty: newDirtySet(), relist: newTrigger(), reconnect: newTrigger(), save: newTrigger()}
	sh.news = newTrigger()
	sh.addresses.changed = cfg.AddressChanged
	sh.changes.Logger = sh.log
	sh.loadTopology()
	templates := cfg.Tags != "" || cfg.AllowTagTemplates
	connector := engine.Connector{Options: cfg.engineOptions(), Clock: sh.clock, Self: cfg.Container, Detail: templates}
	r := &Registrator{shared: sh, watcher: watcher{shared: sh, inbox: make(chan any), connector: connector},
		results: make(chan result, inspectWorkers), refresh: newTrigger(), prober: prober, state: newState(sh), created: time.Now()}
	r.newcomers.Bridges, r.newcomers.Search = r.Bridges, r.search
	return r, nil
}

// Restore hands the instances in docker.json to the Sink, if there is such a file. Run begins with it, and reports its
// failure. Call it earlier if the Sink must have them before it starts. Only the first call has an effect.
func (r *Registrator) Restore() {
	r.restored.Do(func() {
		r.restoreErr = r.loadOwned()
		r.handOver(time.Now())
	})
}

// Run works until ctx ends, and returns when all its goroutines have ended. It fails only when another agent uses the same
// data directory, or a newer version has. When the engine cannot be reached, Run tries again until it can.
func (r *Registrator) Run(ctx context.Context) error {
	unlock, err := lockDir(r.cfg.DataDir)
	if err != nil {
		return fmt.Errorf("registrator: %w", err)
	}
	defer unlock()
	if r.Restore(); r.restoreErr != nil {
		return fmt.Errorf("registrator: %w", r.restoreErr)
	}
	r.locked(func() {
		r.state.settings.readDomains()
		r.state.watchUnseen()
	})
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return r.watcher.connectLoop(gctx) })
	g.Go(func() error { return r.saveLoop(gctx) })
	g.Go(func() error { return r.probeLoop(gctx) })
	g.Go(func() error { return r.lostLoop(gctx) })
	if platform.Linux && r.cfg.Dial == nil { // else the engine's bridges are not among this machine's interfaces
		g.Go(func() error { return r.newcomers.Follow(gctx) })
	}
	g.Go(func() error { return r.loop(gctx) })
	err = g.Wait()
	r.trials.Wait()
	r.unwatchAll()
	r.changes.Flush()
	if r.cfg.LeaveOnExit {
		r.leave()
	}
	return err
}

// leave removes all instances of containers, and docker.json.
func (r *Registrator) leave() {
	if err := r.cfg.Sink.Replace(berth.SourceDocker, nil); err != nil {
		r.log.Error("removing the containers' services at exit failed", "err", err)
	}
	if r.cfg.DataDir == "" {
		return
	}
	if err := os.Remove(datadir.Docker.In(r.cfg.DataDir).Path); err != nil && !errors.Is(err, os.ErrNotExist) {
		r.log.Warn("removing docker.json failed", "err", err)
	}
}

// Refresh reads all settings and lists the containers again: after a change of the node's address, or on SIGHUP. It never
// waits.
func (r *Registrator) Refresh() {
	r.refresh.fire()
	r.relist.fire()
}

// Ready reports whether the first full pass over the engine's containers is complete, and if
// not, why.
func (r *Registrator) Ready() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.state.eng == nil && r.state.lostErr != nil:
		return fmt.Errorf("docker is not connected: %w", r.state.lostErr)
	case r.state.eng == nil:
		return fmt.Errorf("docker is not connected yet")
	case !r.state.synced:
		return fmt.Errorf("the first pass over the containers is not complete")
	}
	return nil
}

// Trouble says why containers may be missing or shown as last seen: nil when the engine answers, and on a host without Docker.
func (r *Registrator) Trouble() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.state.lostErr
	switch {
	case r.state.eng != nil || err == nil || r.state.engineID == "" && errors.Is(err, engine.ErrNoSocket):
		return nil
	case engine.Remedy(err) == "":
		return fmt.Errorf("Docker does not answer: %w", err)
	}
	return fmt.Errorf("Docker does not answer: %w; %s", err, engine.Remedy(err))
}

// Findings implements problems.Source.
func (r *Registrator) Findings() []problems.Finding {
	kind, err := problems.KindDockerUnreachable, r.Trouble()
	switch {
	case errors.Is(err, fs.ErrPermission):
		kind, err = problems.KindDockerDenied, fmt.Errorf("%w; an agent that registers no containers needs -docker off", err)
	case errors.Is(err, dockerapi.ErrStaleSocket):
		kind = problems.KindDockerDenied
	}
	list := kind.If(err)
	if r.bridgesRefused.Load() {
		list = append(list, problems.KindNetworksUnknown.If(errBridgesRefused)...)
	}
	return list
}

// Watch returns a channel that is closed when the Registrator has next dealt with news of the engine. Its findings,
// crashes, explanations, bridges and projects may then differ. For a nil Registrator it is never closed.
func (r *Registrator) Watch() <-chan struct{} {
	if r == nil {
		return nil
	}
	return r.worked.Wait()
}

// Engine returns the ID of the engine; "" when no engine has answered yet.
func (r *Registrator) Engine() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.engineID
}

// addressPoll is the time between two checks of the node's address.
const addressPoll = 5 * time.Second
