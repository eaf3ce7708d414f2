package testcluster

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store"
)

const stopLimit = 20 * time.Second

// run is a node from one start to its end.
type run struct {
	ctx    context.Context
	cancel context.CancelFunc
	killed atomic.Bool
	ended  chan struct{}
	err    error // of Store.Run, once ended is closed
}

// Running reports whether the node was started, and not stopped or killed since.
func (n *Node) Running() bool { return n.run != nil }

// Context ends when the running node is stopped or killed.
func (n *Node) Context() context.Context { return n.run.ctx }

// Start runs a node that is not running.
func (c *Cluster) Start(i int) {
	c.t.Helper()
	n, r := c.Nodes[i], &run{ended: make(chan struct{})}
	cfg := n.cfg
	cfg.Logger = UntilKilled(cfg.Logger, &r.killed)
	c.mountDisk(n)
	s, err := store.New(cfg)
	testutil.NoError(c.t, err)
	r.ctx, r.cancel = context.WithCancel(context.Background())
	n.Name, n.Store, n.run = cfg.NodeName, s, r
	if c.opts.Handler != nil {
		if handler := c.opts.Handler(n); handler != nil { // else it may have called Handle itself
			s.Handle(handler)
		}
	}
	go func() {
		defer close(r.ended)
		r.err = s.Run(r.ctx)
	}()
}

// Stop ends a node in an orderly way, as SIGTERM does.
func (c *Cluster) Stop(i int) {
	c.t.Helper()
	n := c.Nodes[i]
	if !n.Running() {
		return
	}
	n.run.cancel()
	select {
	case <-n.run.ended:
		if n.run.err != nil {
			c.t.Errorf("stop %s: %v", n.Name, n.run.err)
		}
	case <-time.After(stopLimit):
		c.t.Errorf("%s did not stop within %v", n.Name, stopLimit)
	}
	n.run = nil
}

// Restart stops a node if it runs and starts it again.
func (c *Cluster) Restart(i int) {
	c.t.Helper()
	c.Stop(i)
	c.Start(i)
}

// Exited returns the error with which a node has ended by itself, such as store.ErrRejoin. It then counts as stopped.
func (c *Cluster) Exited(i int) error {
	n := c.Nodes[i]
	r := n.run
	if r == nil {
		return nil
	}
	select {
	case <-r.ended:
		r.cancel()
		n.run = nil
		return r.err
	default:
		return nil
	}
}

// UntilKilled drops what a killed node logs while its goroutines end.
func UntilKilled(log *slog.Logger, killed *atomic.Bool) *slog.Logger {
	return slog.New(untilKilled{log.Handler(), killed})
}

type untilKilled struct {
	slog.Handler
	killed *atomic.Bool
}

func (h untilKilled) Enabled(ctx context.Context, level slog.Level) bool {
	return !h.killed.Load() && h.Handler.Enabled(ctx, level)
}

func (h untilKilled) WithAttrs(attrs []slog.Attr) slog.Handler {
	return untilKilled{h.Handler.WithAttrs(attrs), h.killed}
}
