package daemon

import (
	"context"
	"log/slog"
	"time"

	"berth/internal/backoff"
)

// readyLimit bounds the wait for gossip, because Docker starts after the agent. An agent at a new
// address first looks for a clone of itself, which can take half a minute.
const readyLimit = 5 * time.Second

// notifyReady tells systemd that the agent has started, once gossip runs: the next command of a
// unit may be a join. Waiting for peers or a leader too would time out the first server's unit.
func (d *daemon) notifyReady(ctx context.Context, ending func() bool) {
	for began := time.Now(); d.systemd != "" && !ending(); {
		if len(d.store.Members(false)) > 0 || time.Since(began) > readyLimit {
			d.reportReady()
			return
		}
		if backoff.Sleep(ctx, 10*time.Millisecond) != nil {
			return
		}
	}
}

// reportReady ends the start of the unit. The package's postinst takes the status as the sign of an
// agent that knows restartSignal.
func (d *daemon) reportReady() {
	if d.sockets != nil {
		logNotify(d.log, d.sockets.Started())
		logNotify(d.log, d.systemd.Status("Restarts keep the DNS sockets open"))
	}
	logNotify(d.log, d.systemd.Ready())
}

// logNotify logs a message that did not reach systemd. The agent works all the same.
func logNotify(log *slog.Logger, err error) {
	if err != nil {
		log.Warn("systemd cannot be notified", "err", err)
	}
}
