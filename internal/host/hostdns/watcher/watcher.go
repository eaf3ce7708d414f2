// Package watcher reacts to other programs' changes to an installation. Run repairs them, as root in berth-watch.service.
// ReportHijacks tells the agent about those that last.
package watcher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"berth/internal/backoff"
	"berth/internal/host/filewatch"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
	"berth/internal/host/sockets"
	"berth/internal/signal"
)

const (
	// settle is short, since services do not resolve meanwhile.
	settle = 50 * time.Millisecond
	poll   = 2 * time.Second
	// incompleteWait is how long a writer may take to name a server, once it has emptied or removed the file.
	incompleteWait = 1500 * time.Millisecond
	// addressPause bounds the work on a host whose interfaces or routes change all the time.
	addressPause = 500 * time.Millisecond
)

// Run keeps resolv.conf and berth's address in order. It returns when ctx ends, and when program has been replaced.
func Run(ctx context.Context, h *hostdns.Host, program string, log *slog.Logger) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer signal.Start(ctx, func(ctx context.Context) { keepAddress(ctx, h, log) })()
	started, _ := os.Stat(program) // if it is missing, the next one differs
	k := &keeper{h: h, log: log}
	filewatch.Watcher{
		Paths: func() []string { return []string{h.Path(hostdns.ResolvConfPath), h.Follow(hostdns.ResolvConfPath)} },
		Look: func() {
			if now, err := os.Stat(program); err == nil && !os.SameFile(now, started) {
				log.Info("ending, because berth was replaced", "program", program)
				cancel()
				return
			}
			k.look(ctx)
		},
		Settle: settle, Poll: poll,
	}.Run(ctx)
}

// keepAddress undoes what systemd-networkd does to addresses and routes that it has not made itself.
func keepAddress(ctx context.Context, h *hostdns.Host, log *slog.Logger) {
	changes := sockets.Changes(ctx, sockets.Routes)
	for backoff.Sleep(ctx, addressPause) == nil {
		switch missing, err := install.RestoreOwnAddr(ctx, h); {
		case ctx.Err() != nil:
		case err != nil:
			log.Warn("restoring berth's address failed: run `berth doctor`", "err", err)
		case missing:
			log.Info("restored berth's address and its route", "address", hostdns.OwnAddr)
		}
		signal.Await(ctx, changes)
	}
}

// keeper repairs resolv.conf.
type keeper struct {
	h          *hostdns.Host
	log        *slog.Logger
	fight      fight
	incomplete time.Time // since when the file names no server
	logged     string    // the last line, which is not repeated
}

func (k *keeper) look(ctx context.Context) {
	unlock, err := record.Lock(ctx, k.h)
	if err != nil {
		return
	}
	defer unlock()
	r, err := record.Load(k.h)
	if err != nil {
		k.report(slog.LevelWarn, "resolv.conf is not watched: run `berth doctor`", "err", err)
		return
	}
	now := k.h.Time()
	conf, overwritten := install.Overwritten(k.h, r)
	switch {
	case !overwritten:
		k.fight.intact()
	case len(conf.Servers) == 0:
		if k.incomplete = cmp.Or(k.incomplete, now); now.Sub(k.incomplete) < incompleteWait {
			return
		}
		fallthrough
	default:
		k.repair(context.WithoutCancel(ctx), r, conf)
	}
	k.incomplete = time.Time{}
}

func (k *keeper) repair(ctx context.Context, r *record.Record, conf resolvconf.File) {
	settings := fmt.Sprint(conf.Servers, conf.Search)
	if !k.fight.mayRepair(k.h.Time(), settings) {
		k.report(slog.LevelWarn, "another program writes back its resolv.conf, or has locked it, so services do not resolve "+
			"through that file: tell that program to leave it alone, and run `berth host install`", "comment", conf.Comment)
		return
	}
	switch err := install.Adopt(ctx, k.h, r); {
	case errors.Is(err, install.ErrBehind):
		k.report(slog.LevelInfo, "resolv.conf stays as it is", "why", err)
		return
	case err != nil:
		k.report(slog.LevelWarn, "repairing resolv.conf failed: run `berth doctor`", "err", err)
	default:
		k.report(slog.LevelInfo, "repaired resolv.conf, which another program has written",
			"upstreams", probe.JoinAddrs(record.SavedUpstreams(k.h).Servers))
	}
	k.fight.count(k.h.Time(), settings)
}

func (k *keeper) report(level slog.Level, text string, args ...any) {
	if line := fmt.Sprint(text, args); line != k.logged {
		k.logged = line
		k.log.Log(context.Background(), level, text, args...)
	}
}
