// Package reload reads the configuration of a running agent again, and applies either all that can change or nothing.
//
// It keeps the configuration in force and the result of the last reload. It reads configuration files and certificates,
// writes no file, and changes only the components in its Config.
package reload

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/daemon/internal/tlsconfig"
	"berth/daemon/internal/watch"
	"berth/daemon/options"
	"berth/internal/apitypes"
	"berth/internal/backoff"
	"berth/internal/host/filewatch"
	"berth/internal/logs"
	"berth/internal/problems"
	"berth/internal/signal"
)

// Agent has the services and checks of the configuration.
type Agent interface {
	Validate(source string, services []berth.ServiceDefinition, checks []berth.CheckDefinition) error
	Replace(source string, defs []berth.ServiceDefinition) error
	ReplaceChecks(source string, defs []berth.CheckDefinition) error
}

// Step validates some of the next options, and changes nothing until apply is called.
type Step func(next *options.Config) (apply func(), err error)

// Config names what a reload changes.
type Config struct {
	Log     *slog.Logger
	AtStart *options.Config
	Output  *logs.Log
	HTTPS   *tlsconfig.HTTPS // nil: no certificate
	RPC     *tlsconfig.RPC   // nil: no certificate
	Agent   Agent
	Watches *watch.Set
	// The options of the other components are applied before and after the services, checks and watches.
	Before, After Step
}

// Reloader is safe for concurrent use.
type Reloader struct {
	cfg          Config
	mu           sync.Mutex                     // held by a reload
	applied      atomic.Pointer[options.Config] // nil before the first reload
	needsRestart atomic.Pointer[[]string]
	failed       atomic.Bool
	ended        signal.Broadcast
	succeeded    chan struct{}
}

// New starts nothing.
func New(cfg Config) *Reloader { return &Reloader{cfg: cfg, succeeded: make(chan struct{}, 1)} }

// Applied returns the configuration of the last successful reload, or else that of the start.
func (r *Reloader) Applied() *options.Config { return cmp.Or(r.applied.Load(), r.cfg.AtStart) }

// NeedsRestart returns the keys that the last successful reload has found changed, and that only a restart applies.
func (r *Reloader) NeedsRestart() []string {
	if keys := r.needsRestart.Load(); keys != nil {
		return *keys
	}
	return nil
}

// Ended returns a channel that is closed at the end of the next reload, whatever its result.
func (r *Reloader) Ended() <-chan struct{} { return r.ended.Wait() }

// Succeeded gets a value after a successful reload. It is for a single receiver.
func (r *Reloader) Succeeded() <-chan struct{} { return r.succeeded }

// Findings reports a failure of the last reload. It leaves the details to the log: they may quote the configuration.
func (r *Reloader) Findings() []problems.Finding {
	if !r.failed.Load() {
		return nil
	}
	return problems.KindReloadFailed.If(errors.New("it has errors, which the log names, so the next start may fail too"))
}

// Reload reads the configuration again and applies what can change at run time: services, checks, watches, log level, DNS, limits,
// certificates. It prepares everything before it applies anything, and applying cannot fail. So a configuration with an error
// changes nothing.
func (r *Reloader) Reload() (*apitypes.Reloaded, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next, apply, err := r.prepare()
	defer r.ended.Fire() // at the end, since what is applied may end other problems
	defer r.failed.Store(err != nil)
	if err != nil {
		r.cfg.Log.Error("reload failed, nothing was changed", "err", err)
		return nil, err
	}
	for _, f := range apply {
		f()
	}
	applied, _ := r.Applied().Changed(next)
	late, restart := r.cfg.AtStart.Changed(next)
	out := &apitypes.Reloaded{
		Applied:      slices.DeleteFunc(applied, r.unopened),
		NeedsRestart: append(restart, slices.DeleteFunc(late, func(key string) bool { return !r.unopened(key) })...),
	}
	r.applied.Store(next)
	r.needsRestart.Store(new(out.NeedsRestart))
	signal.Wake(r.succeeded)
	for _, w := range next.Warnings {
		r.cfg.Log.Warn(w)
	}
	if len(out.NeedsRestart) > 0 {
		r.cfg.Log.Warn("changed options that need a restart", "keys", strings.Join(out.NeedsRestart, " "))
	}
	r.cfg.Log.Info("configuration reloaded", "files", strings.Join(next.Files, " "), "applied", strings.Join(out.Applied, " "))
	return out, nil
}

func (r *Reloader) prepare() (next *options.Config, apply []func(), err error) {
	if next, err = r.cfg.AtStart.Reload(); err != nil {
		return nil, nil, err
	}
	for _, prepare := range []Step{r.prepareLog, r.prepareTLS, r.cfg.Before, r.prepareDefinitions, r.cfg.After} {
		f, err := prepare(next)
		if err != nil {
			return nil, nil, err
		}
		apply = append(apply, f)
	}
	return next, apply, nil
}

func (r *Reloader) prepareLog(next *options.Config) (func(), error) {
	level, err := logs.ParseLevel(next.Log.Level)
	return func() { r.cfg.Output.SetLevel(level) }, err
}

// prepareTLS reads the certificates of the listeners that have one.
func (r *Reloader) prepareTLS(next *options.Config) (func(), error) {
	https, rpc := func() {}, func() {}
	var err error
	if r.cfg.HTTPS != nil {
		if https, err = r.cfg.HTTPS.Prepare(next.TLS.HTTPS); err != nil {
			return nil, err
		}
	}
	if r.cfg.RPC != nil {
		if rpc, err = r.cfg.RPC.Prepare(next.TLS.RPC); err != nil {
			return nil, err
		}
	}
	return func() { https(); rpc() }, nil
}

// unopened reports whether key is about certificates of a listener that was opened without one.
func (r *Reloader) unopened(key string) bool {
	return r.cfg.HTTPS == nil && strings.HasPrefix(key, "tls.https.") || r.cfg.RPC == nil && strings.HasPrefix(key, "tls.internal_rpc.") ||
		r.cfg.HTTPS == nil && r.cfg.RPC == nil && strings.HasPrefix(key, "tls.defaults.")
}

// prepareDefinitions checks services, checks and watches.
func (r *Reloader) prepareDefinitions(next *options.Config) (func(), error) {
	defs := next.Definitions
	if err := r.cfg.Agent.Validate(berth.SourceConfig, defs.Services, defs.Checks); err != nil {
		return nil, err
	}
	watches, err := r.cfg.Watches.Prepare(defs.Watches)
	if err != nil {
		return nil, err
	}
	return func() {
		err := errors.Join(r.cfg.Agent.Replace(berth.SourceConfig, defs.Services), r.cfg.Agent.ReplaceChecks(berth.SourceConfig, defs.Checks))
		if err != nil { // only while the agent ends
			r.cfg.Log.Error("registering the services of the configuration failed", "err", err)
		}
		watches()
	}, nil
}

// autoReloadEvery is how often the configuration files are checked for changes.
const autoReloadEvery = time.Second

// WatchFiles reloads when a configuration file has changed and has then stayed the same for a second, until ctx ends.
// The files are those of the last reload: a file of dnsmasq may have come to include others.
func (r *Reloader) WatchFiles(ctx context.Context) error {
	last := r.Applied().FilesStamp() // a file may have changed while the agent started
	for before := last; backoff.Sleep(ctx, autoReloadEvery) == nil; {
		now := filewatch.Stamp(r.Applied().Files...)
		if now != last && now == before {
			last = now
			_, _ = r.Reload() // which has logged the result
		}
		before = now
	}
	return nil
}
