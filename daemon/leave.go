package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"berth/daemon/internal/lifecycle"
	"berth/daemon/internal/withdrawal"
	"berth/internal/host/sdnotify"
	"berth/internal/join/removal"
	"berth/internal/signal"
	"berth/store"
)

// goOut ends the run of a host that `berth remove` takes out of its cluster. The agent then starts again outside the
// cluster, because nobody on this host has asked for a stop, and its containers may have no other resolver.
func (d *daemon) goOut(ctx context.Context, parts *lifecycle.Running, mayLeave bool) (restart error) {
	d.log.Warn("this host is removed from its cluster")
	if err := d.dismissal.Mark(); err != nil {
		d.log.Error("the removal cannot be recorded, so the agent stops", "err", err)
	} else {
		restart = store.ErrRejoin
	}
	d.cliToken.MarkLeaving()
	if mayLeave {
		d.drainAndLeave(ctx, parts)
	}
	return restart
}

// drainAndLeave takes this host's instances out of DNS, and waits for the drain time so that clients can end their work.
// It then makes the leave a step of stopping the parts.
func (d *daemon) drainAndLeave(ctx context.Context, parts *lifecycle.Running) {
	d.log.Info("leaving the cluster", "drain", d.cfg.Leave.DrainTime)
	d.withdrawal.BeforeLeave(ctx)
	parts.Delay("http", "store", d.leave)
	parts.Delay("cli socket", "store", nil)
}

// holdShutdown makes a shutdown of the host wait for the withdrawal of its instances, if the agent runs as a unit.
func (d *daemon) holdShutdown(ctx context.Context) (stop func()) {
	path := sdnotify.RuntimeFile(withdrawal.HoldFile)
	if d.systemd == "" || path == "" {
		return func() {}
	}
	return signal.Start(ctx, func(ctx context.Context) { d.withdrawal.HoldShutdown(ctx, path) })
}

// leaveLimit limits a graceful leave, without the drain time.
const leaveLimit = 15 * time.Second

// stopAllowance is for the rest of the shutdown, as TimeoutStopSec in the unit.
const stopAllowance = 20 * time.Second

// leave takes this node out of the cluster. The agent part must have stopped, because nothing may be written for the node
// afterwards.
func (d *daemon) leave() {
	ctx, cancel := context.WithTimeout(context.Background(), leaveLimit)
	defer cancel()
	d.cliToken.RevokeIfLeaving(ctx)
	if err := d.store.Leave(ctx); errors.Is(err, removal.ErrVoteRemains) {
		d.left <- err
	} else if err != nil {
		d.log.Error("leave failed; the others will see this node as failed", "err", err)
		d.left <- fmt.Errorf("leave failed; the others will see this node as failed: %w", err)
	}
	close(d.left)
}

// leaveAndWait makes the daemon leave the cluster and end. It returns when the node has left, or has refused to.
func (d *daemon) leaveAndWait(ctx context.Context) error {
	if err := store.CheckLeave(ctx, d.store); err != nil {
		return err
	}
	d.cliToken.MarkLeaving()
	// First, so that the host also stays out if it loses power during the drain.
	if err := store.MarkLeft(d.store); err != nil {
		d.log.Error("the leave cannot be recorded, so this host joins again at its next start", "err", err)
	}
	d.stop(true)
	select {
	case err := <-d.left:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
