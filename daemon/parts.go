package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"
)

// part is a component that runs until its context ends.
type part struct {
	name  string
	run   func(context.Context) error
	limit time.Duration // to stop
	last  func()        // called before it is stopped, after all later ones have stopped
}

// running are the parts that were started, in the order of their start.
type running struct {
	parts  []*startedPart
	failed chan error // the first part that ended by itself
}

type startedPart struct {
	part
	cancel context.CancelFunc
	done   chan error
}

// startParts runs each part in a goroutine of its own.
func startParts(ctx context.Context, parts []part) *running {
	s := &running{failed: make(chan error, len(parts))}
	for _, p := range parts {
		pctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		done := make(chan error, 1)
		go func() {
			err := p.run(pctx)
			if pctx.Err() == nil {
				s.failed <- fmt.Errorf("%s ended: %w", p.name, cmp.Or(err, errors.New("without a reason")))
			}
			done <- err
		}()
		s.parts = append(s.parts, &startedPart{p, cancel, done})
	}
	return s
}

// delay makes a part stop just before another one, instead of in its turn. f is called before the part stops.
func (s *running) delay(name, until string, f func()) {
	named := func(n string) int { return slices.IndexFunc(s.parts, func(p *startedPart) bool { return p.name == n }) }
	p := s.parts[named(name)]
	p.last = f
	s.parts = slices.Delete(s.parts, named(name), named(name)+1)
	s.parts = slices.Insert(s.parts, named(until)+1, p)
}

// stopAll stops the parts, last started first, each within its limit.
func (s *running) stopAll(log *slog.Logger) error {
	var errs []error
	for _, p := range slices.Backward(s.parts) {
		if p.last != nil {
			p.last()
		}
		p.cancel()
		select {
		case err := <-p.done:
			if err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, http.ErrServerClosed) {
				errs = append(errs, fmt.Errorf("stopping %s: %w", p.name, err))
			}
		case <-time.After(p.limit):
			log.Error("a part did not stop in time", "part", p.name, "limit", p.limit)
			errs = append(errs, fmt.Errorf("stopping %s: not done within %v", p.name, p.limit))
		}
	}
	return errors.Join(errs...)
}
