// Package lifecycle starts the parts of an agent in order, and stops them in the opposite one.
package lifecycle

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

// Part is a component that runs until its context ends.
type Part struct {
	Name  string
	Run   func(context.Context) error
	Limit time.Duration // to stop
	last  func()        // called before it is stopped, after all later ones have stopped
}

// Running are the parts that were started, in the order of their start.
type Running struct {
	parts  []*startedPart
	Failed chan error // the first part that ended by itself
}

type startedPart struct {
	Part
	cancel context.CancelFunc
	done   chan error
}

// Start runs each part in a goroutine of its own.
func Start(ctx context.Context, parts []Part) *Running {
	s := &Running{Failed: make(chan error, len(parts))}
	for _, p := range parts {
		pctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		done := make(chan error, 1)
		go func() {
			err := p.Run(pctx)
			if pctx.Err() == nil {
				s.Failed <- fmt.Errorf("%s ended: %w", p.Name, cmp.Or(err, errors.New("without a reason")))
			}
			done <- err
		}()
		s.parts = append(s.parts, &startedPart{p, cancel, done})
	}
	return s
}

// Delay makes a part stop just before another one, instead of in its turn. f is called before the part stops.
func (s *Running) Delay(name, until string, f func()) {
	named := func(n string) int { return slices.IndexFunc(s.parts, func(p *startedPart) bool { return p.Name == n }) }
	p := s.parts[named(name)]
	p.last = f
	s.parts = slices.Delete(s.parts, named(name), named(name)+1)
	s.parts = slices.Insert(s.parts, named(until)+1, p)
}

// StopAll stops the parts, last started first, each within its limit.
func (s *Running) StopAll(log *slog.Logger) error {
	var errs []error
	for _, p := range slices.Backward(s.parts) {
		if p.last != nil {
			p.last()
		}
		p.cancel()
		select {
		case err := <-p.done:
			if err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, http.ErrServerClosed) {
				errs = append(errs, fmt.Errorf("stopping %s: %w", p.Name, err))
			}
		case <-time.After(p.Limit):
			log.Error("a part did not stop in time", "part", p.Name, "limit", p.Limit)
			errs = append(errs, fmt.Errorf("stopping %s: not done within %v", p.Name, p.Limit))
		}
	}
	return errors.Join(errs...)
}
