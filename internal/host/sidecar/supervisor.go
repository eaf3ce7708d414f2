package sidecar

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"berth/internal/backoff"
	"berth/internal/signal"
)

// Config is what the supervisor needs.
type Config struct {
	Log            *slog.Logger
	Command        []string // of the agent
	Environ        []string
	Stdout, Stderr io.Writer
	Socket         string
	RuntimeDir     string           // can be written even if the disk is full
	Signals        <-chan os.Signal // for the agent

	tick time.Duration // what the watchdog takes for a second; only tests set it
}

func (c Config) second() time.Duration { return cmp.Or(c.tick, time.Second) }

// settled is how long an agent has to run until its failure is no longer one in a row.
const settled = time.Minute

// supervisor is confined to the goroutine of Run. Others send it jobs.
type supervisor struct {
	Config
	jobs     chan func()
	agent    *process         // nil: it is stopped, or waits for retry
	retry    <-chan time.Time // nil: it is not to start by itself
	failures int
	pause    backoff.Backoff
}

// Run keeps the agent running until ctx ends, and then stops it without a leave. An agent that has ended without an
// error, as after `berth leave`, stays down until it is asked for.
func Run(ctx context.Context, cfg Config) {
	s := &supervisor{Config: cfg, jobs: make(chan func()), pause: backoff.Backoff{Min: time.Second, Max: 30 * time.Second}}
	defer signal.Start(ctx, s.serve)()
	defer s.stop()
	for s.start(); ; {
		var ended <-chan struct{}
		if s.agent != nil {
			ended = s.agent.ended
		}
		select {
		case <-ctx.Done():
			return
		case job := <-s.jobs:
			job()
		case sig := <-cfg.Signals:
			if s.isReady() {
				s.agent.signal(sig)
			}
		case <-ended:
			s.agentEnded()
		case <-s.retry:
			s.start()
		}
	}
}

func (s *supervisor) isReady() bool { return s.agent != nil && signal.Closed(s.agent.ready) }

func (s *supervisor) state() State {
	ready := s.isReady()
	return State{Ready: ready, Starting: s.retry != nil || s.agent != nil && !ready, Failures: s.failures, Environ: s.Environ}
}

func (s *supervisor) start() {
	if s.retry = nil; s.agent == nil {
		s.agent = spawn(s.Config)
	}
}

func (s *supervisor) stop() {
	if s.agent != nil {
		s.agent.stop()
	}
	s.agent, s.retry = nil, nil
	s.forgive()
}

func (s *supervisor) forgive() {
	s.failures = 0
	s.pause.Reset()
}

// agentEnded does not pause after a single failure, since queries are waiting.
func (s *supervisor) agentEnded() {
	last := s.agent
	if s.agent = nil; last.err == nil {
		s.Log.Info("the agent has ended, and stays down until `berth init` or a restart of this container")
		return
	}
	if time.Since(last.began) > settled {
		s.forgive()
	}
	var pause time.Duration
	if s.failures++; s.failures > 1 {
		pause = s.pause.Next()
	}
	s.Log.Warn("the agent has failed, starting it again", "err", last.err, "in", pause.Round(time.Second))
	s.retry = time.After(pause)
}

// serve takes requests until ctx ends. The agent runs without them, as while the disk is full.
func (s *supervisor) serve(ctx context.Context) {
	for warned := false; ctx.Err() == nil; warned = true {
		_ = os.Remove(s.Socket) // of an earlier run; if it stays, Listen says so
		l, err := net.ListenUnix("unix", &net.UnixAddr{Name: s.Socket, Net: "unix"})
		if err == nil {
			l.SetUnlinkOnClose(false) // by it, commands on the host know how the agent is started
			server := &http.Server{Handler: s.handler(), ReadHeaderTimeout: 5 * time.Second}
			keep := context.AfterFunc(ctx, func() { _ = server.Close() })
			err = server.Serve(l)
			keep()
		}
		if !warned && ctx.Err() == nil {
			s.Log.Warn("`berth init` and `berth recover` cannot reach the agent, trying again", "err", err)
		}
		_ = backoff.Sleep(ctx, time.Second)
	}
}

func (s *supervisor) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+PathState, func(w http.ResponseWriter, r *http.Request) {
		var state State
		if s.do(r, func() { state = s.state() }) {
			_ = json.NewEncoder(w).Encode(state) // the client sees a short body as an error
		}
	})
	mux.HandleFunc("POST /stop", func(_ http.ResponseWriter, r *http.Request) { s.do(r, s.stop) })
	mux.HandleFunc("POST /start", s.startAfter(func() {}))
	mux.HandleFunc("POST /restart", s.startAfter(s.stop))
	return mux
}

func (s *supervisor) startAfter(first func()) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var p *process
		if !s.do(r, func() { first(); s.start(); p = s.agent }) {
			return
		}
		select {
		case <-r.Context().Done():
		case <-p.ready:
		case <-p.ended:
			http.Error(w, "the agent has ended during its start", http.StatusConflict)
		}
	}
}

// do runs a job on the supervisor's goroutine, unless the request ends first.
func (s *supervisor) do(r *http.Request, job func()) bool {
	done := make(chan struct{})
	select {
	case s.jobs <- func() { job(); close(done) }:
		<-done
		return true
	case <-r.Context().Done():
		return false
	}
}
