package watcher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"time"

	"berth/internal/backoff"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/routes"
	"berth/internal/host/resolvconf"
)

// updateDelay lets a boot start the agent, and a package make the update itself.
const updateDelay = 30 * time.Second

// keeper brings the host in line with its record.
type keeper struct {
	h          *hostdns.Host
	log        *slog.Logger
	fight      fight
	incomplete time.Time // since when resolv.conf names no server
	routedAt   string    // routeInputs when the routes were last right
	logged     string    // the last line, which is not repeated

	resume, adopt, route, update task
}

// task paces a kind of work, so that one that fails holds up no other.
type task struct {
	failure string // for the log
	due     time.Time
	pauses  backoff.Backoff
	// urgent work pauses only after a failure that has changed something, since each such attempt may restart services.
	urgent bool
}

func newKeeper(h *hostdns.Host, log *slog.Logger) *keeper {
	own := *h
	own.Run = fromWithin{h.Runner()}
	pauses := backoff.Backoff{Min: 15 * time.Second, Max: 5 * time.Minute}
	return &keeper{
		h: &own, log: log,
		resume: task{failure: "resolv.conf is not watched", pauses: pauses, urgent: true},
		adopt:  task{failure: "repairing resolv.conf failed", pauses: pauses, urgent: true},
		route:  task{failure: "routing your domains failed", pauses: backoff.Backoff{Min: time.Second, Max: time.Minute}},
		update: task{failure: "updating the installation failed", due: h.Time().Add(updateDelay),
			pauses: backoff.Backoff{Min: updateDelay, Max: 24 * time.Hour}},
	}
}

// try does a task's work if that is due.
func (k *keeper) try(t *task, work func() error) {
	if k.h.Time().Before(t.due) {
		return
	}
	err := work()
	if err == nil {
		t.pauses.Reset()
		return
	}
	k.report(slog.LevelWarn, t.failure+", trying again: run `berth doctor` if this lasts", "err", err)
	pause := poll / 2 // its temporary files must not wake the watcher at once
	if !t.urgent || errors.Is(err, hostdns.ErrRolledBack) || errors.Is(err, install.ErrIncomplete) {
		pause = t.pauses.Next()
	}
	t.due = k.h.Time().Add(pause)
}

func (k *keeper) look(ctx context.Context) {
	unlock, err := record.Lock(ctx, k.h)
	if err != nil {
		return
	}
	defer unlock()
	var r *record.Record
	k.try(&k.resume, func() (err error) {
		if r, err = install.Resume(k.h); errors.Is(err, hostdns.ErrNotInstalled) {
			return record.CheckUnrecorded(k.h)
		}
		return err
	})
	if r == nil {
		return
	}
	toTheEnd := context.WithoutCancel(ctx)
	if conf, overwritten := install.Overwritten(k.h, r); overwritten {
		k.try(&k.adopt, func() error { return k.repair(toTheEnd, r, conf) })
	} else {
		k.fight.intact()
		k.incomplete = time.Time{}
	}
	k.try(&k.route, func() error { return k.keepRoutes(toTheEnd, r) })
	unlock()
	if install.Outdated(k.h, r) {
		k.try(&k.update, func() error { return install.Reconcile(ctx, k.h) })
	}
}

// repair adopts an overwritten resolv.conf. Only a repair that has succeeded can be a round of a fight.
func (k *keeper) repair(ctx context.Context, r *record.Record, conf resolvconf.File) error {
	now := k.h.Time()
	if len(conf.Servers) == 0 {
		if k.incomplete = cmp.Or(k.incomplete, now); now.Sub(k.incomplete) < incompleteWait {
			return nil
		}
	}
	k.incomplete = time.Time{}
	settings := fmt.Sprint(conf.Servers, conf.Search)
	if !k.fight.mayRepair(now, settings) {
		k.report(slog.LevelWarn, "another program writes back its resolv.conf, so services do not resolve "+
			"through that file: tell that program to leave it alone, and run `berth host install`", "comment", conf.Comment)
		return nil
	}
	switch err := install.Adopt(ctx, k.h, r); {
	case errors.Is(err, install.ErrBehind):
		k.report(slog.LevelInfo, "resolv.conf stays as it is", "why", err)
	case err != nil:
		return err
	default:
		k.report(slog.LevelInfo, "repaired resolv.conf, which another program has written",
			"upstreams", probe.JoinAddrs(record.SavedUpstreams(k.h).Servers))
		k.fight.count(k.h.Time(), settings)
	}
	return nil
}

// keepRoutes follows the agent's names.
func (k *keeper) keepRoutes(ctx context.Context, r *record.Record) error {
	at, err := netip.ParseAddrPort(r.Address)
	if err != nil || r.Mode != hostdns.Resolved {
		k.routedAt = ""
		return routes.Remove(ctx, k.h)
	}
	inputs := routeInputs(k.h)
	if inputs != "" && r.Wrote(hostdns.LinkUnit) { // there they also depend on the upstreams' records
		inputs += k.h.Time().Truncate(time.Minute).String()
	}
	if inputs == "" || inputs == k.routedAt || !routes.ResolvedRuns(ctx, k.h) { // it writes its files before it is active
		return nil
	}
	if err = routes.Update(ctx, k.h, r, at); err == nil {
		k.routedAt = inputs
	}
	return err
}

// routeInputs returns a text that changes with all that the routes depend on, or "" if a part is missing. resolved
// writes to its directory whenever a link's domains change.
func routeInputs(h *hostdns.Host) (text string) {
	for _, name := range []string{hostdns.StandbyRules, filepath.Dir(hostdns.ResolvedReal)} {
		st, err := os.Lstat(h.Path(name))
		if err != nil {
			return ""
		}
		text += fmt.Sprintln(st.ModTime(), st.Size())
	}
	return text
}

func (k *keeper) report(level slog.Level, text string, args ...any) {
	if line := fmt.Sprint(text, args); line != k.logged {
		k.logged = line
		k.log.Log(context.Background(), level, text, args...)
	}
}
