package registrator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"berth/internal/backoff"
	"berth/internal/dockerapi"
	"berth/internal/logs"
	"berth/registrator/internal/engine"
)

const (
	headersTimeout  = 5 * time.Second // some engines send no header before the first event
	pingEvery       = 10 * time.Second
	sinceOverlap    = 2 * time.Second
	longStream      = time.Minute // a stream cut after this long is a proxy's habit
	stableStream    = 30 * time.Second
	permissionPause = 10 * time.Second
	restartLasts    = time.Minute // an engine that was lost this recently is probably restarting
	restartPause    = 200 * time.Millisecond
)

// errReconnect ends a connection whose event stream is not complete, or which was made to another version of the engine.
var errReconnect = errors.New("events were missed or the engine changed, connecting again")

// watcher follows the engine: events go to the dirty set, everything else to the loop.
type watcher struct {
	*shared
	inbox chan any // connected, disconnected, listResult, allStatuses or stillRunning

	// One connection at a time uses these.
	sawStopped  bool      // findFailedStarts is done
	workedUntil time.Time // the end of the last connection that listed the containers and did not fail at once
	outage      logs.Outage
	connector   engine.Connector
}

// Messages from the watcher to the loop.
type (
	connected struct {
		eng  *engine.Client
		info engine.Info
		list []engine.Listed
	}
	disconnected struct{ err error }
	listResult   struct{ list []engine.Listed }
	allStatuses  map[string]engine.Summary // by container ID
	stillRunning map[string]bool           // the IDs of Podman's containers that run and do not stop
)

// connectLoop connects to the engine again and again until ctx ends.
func (w *watcher) connectLoop(ctx context.Context) error {
	var pause backoff.Backoff
	var lastText string
	for {
		began := time.Now()
		err := w.connection(ctx)
		if ctx.Err() != nil {
			return nil
		}
		err = dockerapi.Readable(err)
		w.stats.update(func(s *Stats) { s.Reconnects++ })
		w.send(ctx, disconnected{err})
		lived := time.Since(began)
		if lived > stableStream {
			pause.Reset()
		}
		if w.workedUntil.After(began) {
			w.outage.End()
		}
		if lived > longStream {
			lastText = ""
		}
		wait := pause.Next()
		lastText = w.logLost(err, lived, lastText)
		if errors.Is(err, fs.ErrPermission) {
			wait = permissionPause
		} else if time.Since(w.workedUntil) < restartLasts {
			wait = min(wait, restartPause)
		}
		if backoff.Sleep(ctx, wait) != nil {
			return nil
		}
	}
}

// lostPatience is how long an engine may take to start or restart before its absence is a warning.
const lostPatience = 30 * time.Second

// logLost logs why there is no connection. A missing permission does not end by itself, so it is a warning at once.
func (w *watcher) logLost(err error, lived time.Duration, lastText string) string {
	text, help := err.Error(), engine.Remedy(err)
	level, args := slog.LevelDebug, []any{"err", err}
	switch {
	case lived > longStream && endOfStream(err):
	case errors.Is(err, engine.ErrNoSocket): // normal for an agent that only serves the catalog
		if text != lastText {
			w.log.Info("no Docker socket: containers are registered once there is one", "err", err)
		}
		return text
	case !errors.Is(err, fs.ErrPermission):
		level = w.outage.Failed(text, time.Now(), lostPatience)
	case text != lastText:
		level = slog.LevelWarn
	}
	if help != "" {
		args = append(args, "remedy", help)
	}
	w.log.Log(context.Background(), level, "docker is not connected, trying again for ever", args...)
	return text
}

func endOfStream(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// connection connects to the engine, and follows it until the connection ends.
func (w *watcher) connection(ctx context.Context) error {
	eng, info, err := w.connector.Connect(ctx)
	if err != nil {
		return err
	}
	defer eng.Close()
	g, cctx := errgroup.WithContext(ctx)
	ready := make(chan struct{})
	since := w.since(info)
	g.Go(func() error {
		err := eng.Events(cctx, since, func() { close(ready) }, w.observe)
		if err == nil {
			err = io.EOF
		}
		return fmt.Errorf("event stream ended: %w", err)
	})
	g.Go(func() error { return watchdog(cctx, eng, since) })
	g.Go(func() error { return w.listLoop(cctx, eng, info, ready) })
	g.Go(func() error { return w.followTopology(cctx, eng, info) })
	if info.Podman {
		g.Go(func() error { return w.pollStops(cctx, eng) })
	} else {
		g.Go(func() error { return w.findFailedStarts(cctx, eng) })
	}
	return g.Wait()
}

// since is the time from which events are asked for, by the engine's clock: a little before now or before the last event,
// whichever is earlier. To get an event twice does no harm.
func (w *watcher) since(info engine.Info) time.Time {
	now := info.Clock
	if now.IsZero() {
		now = time.Now()
	}
	t := now.Add(-sinceOverlap)
	if last := w.stats.lastEvent(); !last.IsZero() {
		t = earliest(t, last.Add(-sinceOverlap))
	}
	return t
}

// watchdog ends the connection after two failed pings: the stream of an engine that hangs has no end.
func watchdog(ctx context.Context, eng *engine.Client, since time.Time) error {
	for {
		if backoff.Sleep(ctx, pingEvery) != nil {
			return nil
		}
		var err error
		for range 2 {
			err = eng.Ping(ctx)
			if err == nil || ctx.Err() != nil {
				break
			}
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("two pings failed: %w", err)
		}
		if eng.WithholdsEvents(since) {
			return errReconnect
		}
	}
}

// listLoop lists the containers as soon as the event stream is open, then periodically and when asked to.
func (w *watcher) listLoop(ctx context.Context, eng *engine.Client, info engine.Info, ready <-chan struct{}) error {
	if backoff.SleepOr(ctx, headersTimeout, ready) != nil {
		return nil
	}
	list, err := eng.List(ctx)
	if err != nil {
		return fmt.Errorf("first list: %w", err)
	}
	w.send(ctx, connected{eng, info, list})
	defer func(began time.Time) {
		if time.Since(began) > time.Second {
			w.workedUntil = time.Now()
		}
	}(time.Now())
	for {
		// A little shorter than Resync, so that all hosts do not list at once.
		resync := time.After(w.cfg.Resync - rand.N(w.cfg.Resync/5+1))
		select {
		case <-ctx.Done():
			return nil
		case <-w.reconnect:
			return errReconnect
		case <-w.relist:
		case <-resync:
		}
		list, err := eng.List(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			w.stats.update(func(s *Stats) { s.ListErrors++ })
			if dockerapi.WrongVersion(err) {
				return err
			}
			w.log.Warn("docker list failed, keeping what is known", "err", dockerapi.Readable(err))
		default:
			w.send(ctx, listResult{list})
		}
	}
}

// send hands m to the loop unless ctx ends first.
func (w *watcher) send(ctx context.Context, m any) {
	select {
	case w.inbox <- m:
	case <-ctx.Done():
	}
}

const (
	stopPollEvery = time.Second
	stopPollMax   = 5 * time.Second
	stopPollRest  = 20 // the pause aims at so many times as long as the list took
)

// pollStops looks for stopping containers: podman stop sends no event until the process has ended.
func (w *watcher) pollStops(ctx context.Context, eng *engine.Client) error {
	for pause := stopPollEvery; backoff.Sleep(ctx, pause) == nil; {
		began := time.Now()
		ids, err := eng.ListNotStopping(ctx)
		// The pause grows slowly, so that one slow list does not hide a whole stop.
		pause = max(stopPollEvery, min(stopPollRest*time.Since(began), pause*5/4, stopPollMax))
		if err != nil {
			w.log.Debug("podman does not list its containers, stops are seen late", "err", err)
			continue
		}
		w.send(ctx, stillRunning(ids))
	}
	return nil
}
