package daemon

import (
	"context"
	"log/slog"
	"time"

	"berth/internal/backoff"
)

// notifyReady tells systemd that the agent has started, once gossip runs: the next command of a
// unit may be a join. Waiting for peers or a leader too would time out the first server's unit.
func (d *daemon) notifyReady(ctx context.Context, ending func() bool) {
	for d.systemd != "" && !ending() {
		if len(d.store.Members(false)) > 0 {
			logNotify(d.log, d.systemd.Ready())
			return
		}
		if backoff.Sleep(ctx, 10*time.Millisecond) != nil {
			return
		}
	}
}

// logNotify logs a message that did not reach systemd. The agent works all the same.
func logNotify(log *slog.Logger, err error) {
	if err != nil {
		log.Warn("systemd cannot be notified", "err", err)
	}
}

// reloadOnSignal reloads, and tells systemd when the reload begins and ends.
func (d *daemon) reloadOnSignal() {
	logNotify(d.log, d.systemd.Reloading())
	_, _ = d.reload() // which has logged the result
	logNotify(d.log, d.systemd.Ready())
}
