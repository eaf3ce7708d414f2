package daemon

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"berth/internal/backoff"
	"berth/internal/datadir/disk"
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
		if ending.IsZero() {
			d.reloadOnSignal()
		} else { // systemd must not hear that a stopping agent is ready
			_, _ = d.reloader.Reload() // which has logged the result
		}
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

// keepPIDFile writes the number of this process into pid_file, and removes the file when ctx ends.
func (d *daemon) keepPIDFile(ctx context.Context) error {
	path, pause := d.cfg.Node.PIDFile, backoff.Backoff{Min: time.Second, Max: 30 * time.Second}
	special, own := disk.Special(path), fmt.Sprintln(os.Getpid())
	if !special && strings.Trim(readPIDFile(path), "0123456789 \t\r\n\x00") != "" { // a crash may leave zero bytes
		return fmt.Errorf("pid_file: %s holds something other than a PID: choose another file, or remove it", path)
	}
	for warned := false; ; warned = true {
		err := os.WriteFile(path, []byte(own), 0o644)
		if err == nil {
			break
		}
		if !disk.Full(err) {
			return fmt.Errorf("pid_file: %w", err)
		}
		if !warned {
			d.log.Warn("pid_file cannot be written, trying again", "err", err)
		}
		if pause.Wait(ctx) != nil {
			return nil
		}
	}
	<-ctx.Done()
	if !special && readPIDFile(path) == own { // another process may have taken the file over
		_ = os.Remove(path)
	}
	return nil
}

// readPIDFile returns the beginning of a file, or "" if it cannot be read. A mistyped path may name a large file.
func readPIDFile(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, 64<<10))
	return string(text)
}
