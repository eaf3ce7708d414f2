package daemon

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/daemon/options"
	"berth/internal/apitypes"
	"berth/internal/backoff"
	"berth/internal/logs"
	"berth/internal/signal"

	"github.com/hashicorp/go-metrics"
)

// Reloaded lists the options that have changed.
type Reloaded struct {
	Applied      []string // keys that have changed and are in force now
	NeedsRestart []string // keys that have changed and are not
}

var _ = apitypes.Reloaded(Reloaded{}) // as clients decode it

// reload reads the configuration again and applies what can change at run time: services, checks, watches, log level, DNS, limits,
// certificates. It prepares everything before it applies anything, and applying cannot fail. So a configuration with an error
// changes nothing.
func (d *daemon) reload() (*apitypes.Reloaded, error) {
	d.reloading.Lock()
	defer d.reloading.Unlock()
	next, apply, err := d.prepareReload()
	defer d.reporter.noteReload(err) // at the end, since what is applied may end other problems
	if err != nil {
		d.log.Error("reload failed, nothing was changed", "err", err)
		return nil, err
	}
	for _, f := range apply {
		f()
	}
	if d.docker != nil {
		d.docker.Refresh()
	}
	applied, _ := d.applied.Load().Changed(next)
	late, restart := d.cfg.Changed(next)
	out := &apitypes.Reloaded{
		Applied:      slices.DeleteFunc(applied, d.unopened),
		NeedsRestart: append(restart, slices.DeleteFunc(late, func(key string) bool { return !d.unopened(key) })...),
	}
	d.applied.Store(next)
	signal.Wake(d.reloaded)
	for _, w := range next.Warnings {
		d.log.Warn(w)
	}
	if len(out.NeedsRestart) > 0 {
		d.log.Warn("changed options that need a restart", "keys", strings.Join(out.NeedsRestart, " "))
	}
	d.log.Info("configuration reloaded", "files", strings.Join(next.Files, " "), "applied", strings.Join(out.Applied, " "))
	return out, nil
}

func (d *daemon) prepareReload() (next *options.Config, apply []func(), err error) {
	if next, err = d.cfg.Reload(); err != nil {
		return nil, nil, err
	}
	for _, prepare := range []func(*options.Config) (func(), error){
		d.prepareLog, d.prepareTLS, d.prepareStore, d.prepareMetrics, d.prepareDNS, d.prepareACL, d.prepareDefinitions,
		d.prepareProblems,
	} {
		f, err := prepare(next)
		if err != nil {
			return nil, nil, err
		}
		apply = append(apply, f)
	}
	return next, apply, nil
}

func (d *daemon) prepareLog(next *options.Config) (func(), error) {
	level, err := logs.ParseLevel(next.Log.Level)
	return func() { d.out.SetLevel(level) }, err
}

// prepareTLS reads the certificates of the listeners that have one.
func (d *daemon) prepareTLS(next *options.Config) (func(), error) {
	https, rpc := func() {}, func() {}
	var err error
	if d.https != nil {
		if https, err = d.https.Prepare(next.TLS.HTTPS); err != nil {
			return nil, err
		}
	}
	if d.rpc != nil {
		if rpc, err = d.rpc.Prepare(next.TLS.RPC); err != nil {
			return nil, err
		}
	}
	return func() { https(); rpc() }, nil
}

// unopened reports whether key is about certificates of a listener that was opened without one.
func (d *daemon) unopened(key string) bool {
	return d.https == nil && strings.HasPrefix(key, "tls.https.") || d.rpc == nil && strings.HasPrefix(key, "tls.internal_rpc.") ||
		d.https == nil && d.rpc == nil && strings.HasPrefix(key, "tls.defaults.")
}

func (d *daemon) prepareStore(next *options.Config) (func(), error) {
	return d.store.PrepareReload(next.Store.Limits, next.Store.Raft)
}

func (d *daemon) prepareMetrics(next *options.Config) (func(), error) {
	t := next.Telemetry
	return func() { metrics.Default().UpdateFilter(t.Allowed(), t.Blocked()) }, nil
}

func (d *daemon) prepareDNS(next *options.Config) (func(), error) {
	c := dnsConfig(next, d.part("dns"))
	c.View, c.Remote = d.view.Readable, d.view.Remote()
	apply, err := d.dns.PrepareReload(c)
	if err != nil {
		return nil, fmt.Errorf("dns: %w", err)
	}
	return apply, nil
}

func (d *daemon) prepareACL(next *options.Config) (func(), error) {
	return func() {
		d.store.WantACLMode(next.ACL.Mode())
		d.view.SetPolicy(next.ACL.DNS)
		d.tokens.Configure(next.ACL.Tokens) // also wakes what follows the policy
	}, nil
}

// prepareDefinitions checks services, checks and watches.
func (d *daemon) prepareDefinitions(next *options.Config) (func(), error) {
	defs := next.Definitions
	if err := d.agent.Validate(berth.SourceConfig, defs.Services, defs.Checks); err != nil {
		return nil, err
	}
	watches, err := d.watches.Prepare(defs.Watches)
	if err != nil {
		return nil, err
	}
	return func() {
		err := errors.Join(d.agent.Replace(berth.SourceConfig, defs.Services), d.agent.ReplaceChecks(berth.SourceConfig, defs.Checks))
		if err != nil { // only while the agent ends
			d.log.Error("registering the services of the configuration failed", "err", err)
		}
		watches()
	}, nil
}

// autoReloadEvery is how often the configuration files are checked for changes.
const autoReloadEvery = time.Second

// autoReload reloads when a configuration file has changed and has then stayed the same for a second, until ctx ends.
// The files are those of the last reload: a file of dnsmasq may have come to include others.
func (d *daemon) autoReload(ctx context.Context) error {
	last := stamps(d.applied.Load().Files)
	for before := last; backoff.Sleep(ctx, autoReloadEvery) == nil; {
		now := stamps(d.applied.Load().Files)
		if now != last && now == before {
			last = now
			_, _ = d.reload() // which has logged the result
		}
		before = now
	}
	return nil
}

// stamps returns a text that changes when one of the files changes.
func stamps(files []string) string {
	var b strings.Builder
	for _, f := range files {
		st, err := os.Stat(f)
		if err != nil {
			fmt.Fprintf(&b, "%s gone\n", f)
			continue
		}
		fmt.Fprintf(&b, "%s %d %d\n", f, st.Size(), st.ModTime().UnixNano())
	}
	return b.String()
}
