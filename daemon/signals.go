package daemon

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// watchSignals acts on signals until the returned function is called. HUP reloads, USR1 logs DNS statistics; both also come from
// elsewhere. INT, TERM and restartSignal end the agent; a second one ends it at once.
func (d *daemon) watchSignals(ctx context.Context, others <-chan os.Signal) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	got := make(chan os.Signal, 4)
	signal.Notify(got, syscall.SIGINT, syscall.SIGTERM)
	signal.Ignore(syscall.SIGPIPE)
	done := make(chan struct{})
	go func() {
		defer close(done)
		var ending time.Time
		for {
			select {
			case <-ctx.Done():
				return
			case s := <-others:
				ending = d.onSignal(s, ending)
			case s := <-got:
				ending = d.onSignal(s, ending)
			}
		}
	}()
	return func() {
		signal.Stop(got)
		cancel()
		<-done
		if len(got) > 0 { // came at the last moment
			d.stop(false)
		}
	}
}

// signalGrace is the time within which a repeated signal counts as the same one: timeout(1) and some init systems send theirs
// twice.
const signalGrace = 500 * time.Millisecond

// onSignal acts on one signal. ending is when the agent was asked to end, zero if it was not; onSignal returns the new
// value.
func (d *daemon) onSignal(s os.Signal, ending time.Time) time.Time {
	switch s {
	case syscall.SIGHUP:
		if ending.IsZero() { // systemd must not hear that a stopping agent is ready
			logNotify(d.log, d.systemd.Reloading())
			defer func() { logNotify(d.log, d.systemd.Ready()) }()
		}
		_, _ = d.reloader.Reload() // which has logged the result
	case syscall.SIGUSR1:
		d.log.Info("dns statistics", "stats", d.dns.Stats())
	default:
		if !ending.IsZero() && time.Since(ending) < signalGrace {
			return ending
		}
		if !ending.IsZero() {
			d.log.Error("second signal: ending at once", "signal", s.String())
			os.Exit(1)
		}
		leave := d.cfg.Leave.OnTerminate
		switch s {
		case syscall.SIGINT:
			leave = !d.cfg.Leave.SkipOnInterrupt
		case restartSignal:
			leave = d.cfg.Leave.OnRestart
			d.restarting.Store(true)
		}
		d.log.Info("signal received, stopping", "signal", s.String(), "leave", leave)
		d.stop(leave)
		return time.Now()
	}
	return ending
}

// restartSignal stops an agent that is about to be started again: the unit's RestartKillSignal.
const restartSignal = syscall.SIGUSR2
