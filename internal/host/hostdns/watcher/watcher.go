// Package watcher reacts to other programs' changes to an installation. Run repairs them, as root in berth-watch.service.
// ReportHijacks tells the agent about those that last.
package watcher

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/backoff"
	"berth/internal/host/filewatch"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/routes"
	"berth/internal/host/runner"
	"berth/internal/host/sockets"
	"berth/internal/signal"
	"berth/internal/text/plain"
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

// Run keeps the installation and berth's address in order. It returns when ctx ends, and when program has been replaced.
func Run(ctx context.Context, h *hostdns.Host, program string, log *slog.Logger) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer signal.Start(ctx, func(ctx context.Context) { keepAddress(ctx, h, log) })()
	started, _ := os.Stat(program) // if it is missing, the next one differs
	k := newKeeper(h, log)
	filewatch.Watcher{
		Paths: func() []string {
			return append(plain.Each(hostdns.DivertedFiles, h.Path), h.Path(hostdns.ResolvConfPath), h.Follow(hostdns.ResolvConfPath))
		},
		Look: func() {
			if now, err := os.Stat(program); err == nil && !os.SameFile(now, started) {
				log.Info("ending, because berth was replaced", "program", program)
				handOver(ctx, h, program)
				cancel()
				return
			}
			k.look(ctx)
		},
		Settle: settle, Poll: poll,
	}.Run(ctx)
	if !h.Exists(hostdns.WatchUnit) { // the watcher has removed its own unit, and systemd has forgotten the directory
		_ = os.Remove(h.Path(hostdns.WatchDir))
	}
}

// handOver leaves the routes to the next watcher, unless that is of a release which would never remove them.
func handOver(ctx context.Context, h *hostdns.Host, program string) {
	if help, _ := h.Runner().Run(ctx, "", program, "host", "reconcile", "-help"); !strings.Contains(help, "host reconcile") {
		_ = routes.Remove(ctx, h) // a reboot does so too
	}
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

// fromWithin runs the steps of an installation from the watcher's own unit, for which systemctl would wait in vain.
type fromWithin struct{ runner.Runner }

func (w fromWithin) Run(ctx context.Context, stdin string, argv ...string) (string, error) {
	switch own := (record.Change{Step: record.StartWatcher}); {
	case slices.Equal(argv, own.Do()):
		return "", nil
	case slices.Equal(argv, own.Undo()):
		argv = append(argv, "--no-block")
	}
	return w.Runner.Run(ctx, stdin, argv...)
}
