// Package watch runs the handlers of configured watches.
package watch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync"

	"berth/daemon/options"
	"berth/internal/client"
	"berth/internal/text/redact"
)

// Set runs the handler of each configured watch when the watched content changes. It does not run a handler for an identical
// answer, or again for a watch that is the same after a reload.
type Set struct {
	self *client.Client
	log  *slog.Logger

	mu      sync.Mutex // guards all below
	ctx     context.Context
	running map[string]context.CancelFunc // by the watch's own JSON
	wanted  map[string]options.Watch
	wg      sync.WaitGroup
}

// New has no watches yet. They read from api.
func New(api http.Handler, log *slog.Logger) *Set {
	return &Set{self: client.InProcess(api), log: log, running: map[string]context.CancelFunc{}, wanted: map[string]options.Watch{}}
}

// Prepare checks a new set of watches. The function that it returns replaces the old set.
func (w *Set) Prepare(all []options.Watch) (apply func(), err error) {
	wanted := map[string]options.Watch{}
	for _, one := range all {
		key, err := json.Marshal(one)
		if err != nil {
			return nil, fmt.Errorf("watch of type %s: %w", one.Type, err)
		}
		wanted[string(key)] = one
	}
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.wanted = wanted
		w.adjust()
	}, nil
}

// adjust starts and ends watches until the running ones are the wanted ones; mu is held.
func (w *Set) adjust() {
	if w.ctx == nil {
		return
	}
	for key, cancel := range w.running {
		if _, ok := w.wanted[key]; !ok {
			cancel()
			delete(w.running, key)
		}
	}
	for key, one := range w.wanted {
		if _, ok := w.running[key]; ok {
			continue
		}
		ctx, cancel := context.WithCancel(w.ctx)
		w.running[key] = cancel
		w.wg.Go(func() { w.follow(ctx, one) })
	}
}

// Run follows all watches until ctx ends.
func (w *Set) Run(ctx context.Context) error {
	w.mu.Lock()
	w.ctx = ctx
	w.adjust()
	w.mu.Unlock()
	<-ctx.Done()
	w.mu.Lock()
	w.ctx = nil
	w.mu.Unlock()
	w.wg.Wait()
	return nil
}

// follow runs the handler of one watch at each change, until ctx ends.
func (w *Set) follow(ctx context.Context, one options.Watch) {
	cl := *w.self
	if token, ok := one.Params["token"].(string); ok {
		cl.Token = token
	}
	cl.Watch(one.Type, one.Params).Follow(ctx, func(index uint64, result json.RawMessage) {
		ctx, cancel := context.WithTimeout(ctx, one.Timeout)
		defer cancel()
		var out tailBuffer
		if err := RunHandler(ctx, one, index, result, os.Environ(), &out); err != nil && !errors.Is(ctx.Err(), context.Canceled) {
			w.log.Error("watch handler failed", "type", one.Type, "err", err,
				"output", redact.Output(out.String(), one.Args))
		}
	}, func(err error) {
		w.log.Warn("watch cannot be read, trying again", "type", one.Type, "err", err)
	})
}

// tailBuffer keeps the last part of what a handler writes, for the log.
type tailBuffer struct{ b []byte }

const tailKept = 1024

func (t *tailBuffer) Write(p []byte) (int, error) {
	t.b = append(t.b, p...)
	if len(t.b) > 2*tailKept {
		t.b = append([]byte(nil), t.b[len(t.b)-tailKept:]...)
	}
	return len(p), nil
}

func (t *tailBuffer) String() string { return string(t.b[max(0, len(t.b)-tailKept):]) }
