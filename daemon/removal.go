package daemon

import (
	"context"

	"berth/daemon/internal/lifecycle"
	"berth/daemon/internal/withdrawal"
	"berth/internal/host/sdnotify"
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

// drainAndLeave drains now, and makes the leave a step of stopping the parts.
func (d *daemon) drainAndLeave(ctx context.Context, parts *lifecycle.Running) {
	d.drain(ctx)
	parts.Delay("http", "store", d.leave)
	parts.Delay("cli socket", "store", nil)
}

func (d *daemon) withdrawal() withdrawal.Host {
	return withdrawal.Host{Log: d.log, Agent: d.agent, DrainTime: d.cfg.Leave.DrainTime}
}

// holdShutdown makes a shutdown of the host wait for the withdrawal of its instances, if the agent runs as a unit.
func (d *daemon) holdShutdown(ctx context.Context) (stop func()) {
	path := sdnotify.RuntimeFile(withdrawal.HoldFile)
	if d.systemd == "" || path == "" {
		return func() {}
	}
	return signal.Start(ctx, func(ctx context.Context) { d.withdrawal().HoldShutdown(ctx, path) })
}
