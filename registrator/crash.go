package registrator

import (
	"strings"
	"time"

	"berth/internal/problems"
	"berth/registrator/internal/crashes"
	"berth/registrator/internal/engine"
)

// subject describes rec for the judgement of its inspect c, so it is called before rec changes its phase.
func (s *state) subject(rec *record, c *engine.Container) crashes.Subject {
	p, isRunning := rec.phase.(*running)
	_, isUnseen := rec.phase.(*unseen)
	registered := len(rec.defs)+len(rec.lastDefs) > 0
	return crashes.Subject{
		ID:        rec.id,
		InService: registered && (isRunning || isUnseen) && !rec.stopped(),
		Stopping:  isRunning && p.stop != nil,
		Starting:  rec.starting,
		Services:  func() []string { return s.settings.servicesOf(rec, c) },
	}
}

// Crashes lists the containers of services that ended although nobody asked them to, and that have
// not been started by hand, replaced, removed or dismissed since.
func (r *Registrator) Crashes() []problems.Crash {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.crashes.List(func(id string) time.Duration {
		if rec := r.state.records[id]; rec != nil && rec.running() {
			return time.Since(rec.startedAt())
		}
		return 0
	})
}

// DismissCrash forgets the crash of a container, by its full ID.
func (r *Registrator) DismissCrash(containerID string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.dismissed.Store(true)
	r.state.crashes.Dismiss(containerID)
}

// ExitCause says how the container crashed whose instances have this berth.MetaOwner; "" if it
// did not.
func (r *Registrator) ExitCause(owner string) string {
	_, rest, _ := strings.Cut(owner, "/")
	containerID, _, _ := strings.Cut(rest, "/")
	return r.state.crashes.Cause(containerID) // without mu, since the agent asks while it holds a lock
}
