package agent

import (
	"fmt"
	"time"

	"berth"
	"berth/agent/check"
	"berth/internal/signal"
)

// startTTL starts the timer of a TTL check. A restart does not give the check more time.
func (c *localCheck) startTTL() {
	ttl := c.def.TTL.D()
	now := time.Now()
	switch {
	case c.deadline.IsZero() || c.deadline.After(now.Add(ttl)):
		c.deadline = now.Add(ttl)
	case !c.deadline.After(now):
		c.row.Status, c.row.Output = berth.StatusCritical, check.Expired(c.row.Output, c.outputMax())
		c.deadline = now.Add(ttl)
	}
	c.expiry = time.AfterFunc(c.deadline.Sub(now), c.expire)
}

// expire is called by the timer, without the mutex. A refresh moves only the deadline, so the timer can fire too early.
func (c *localCheck) expire() {
	c.host.mu.Lock()
	defer c.host.mu.Unlock()
	if !c.isCurrent() {
		return
	}
	if left := time.Until(c.deadline); left > 0 {
		c.expiry.Reset(left)
		return
	}
	if c.row.Status != berth.StatusCritical {
		c.setResult(berth.StatusCritical, check.Expired(c.row.Output, c.outputMax()))
	}
}

// UpdateTTL refreshes a TTL check. When the status changes, it returns when the catalog has the new one, or after 2
// seconds. The new status survives a `kill -9` from then on.
func (a *Agent) UpdateTTL(id, status, output string) error {
	switch status {
	case berth.StatusPassing, berth.StatusWarning, berth.StatusCritical:
	default:
		return berth.Invalid(fmt.Sprintf("Invalid check status: '%s'", status))
	}
	r, err := a.refreshTTL(id, status, output)
	if err != nil {
		return err
	}
	if r != nil && a.host.commitStatuses() != nil {
		signal.Wake(a.host.flush) // saveLoop logs the error and tries again
	}
	a.await(nil, r)
	return nil
}

// refreshTTL returns the round that writes a new status, or nil when the status is the same.
func (a *Agent) refreshTTL(id, status, output string) (*round, error) {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return nil, berth.ErrClosed
	}
	c := h.checks.get(id)
	switch {
	case c == nil:
		return nil, berth.ErrUnknownCheck
	case c.expiry == nil:
		return nil, berth.ErrNotTTL
	}
	c.deadline = time.Now().Add(c.def.TTL.D())
	c.expiry.Reset(c.def.TTL.D())
	h.saveStatus(c.id)
	last := c.row.Status
	c.setResult(status, check.Truncate(output, c.outputMax()))
	if last == status {
		return nil, nil
	}
	if status != berth.StatusPassing && h.statuses != nil {
		h.ttlFailed.Store(true)
		signal.Wake(h.flush)
	}
	return a.sync.roundFor(), nil
}

// outputMax is how many bytes of output are kept.
func (c *localCheck) outputMax() int {
	if c.def.OutputMaxSize > 0 {
		return c.def.OutputMaxSize
	}
	return c.host.cfg.CheckOutputMaxSize
}
