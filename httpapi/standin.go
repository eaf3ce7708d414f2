package httpapi

import (
	"errors"
	"fmt"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/readindex"
	"berth/internal/signal"
	"berth/internal/version"
)

// newReadIndex returns nil unless this agent may stand in for the leader. The leader's version and options shape a
// forwarded read, so both must have the same.
func newReadIndex(c *Config) *readindex.Client {
	if c.ReadIndex == nil || c.Authorizer != nil {
		return nil
	}
	return c.ReadIndex(fmt.Sprintln(version.Number(), version.Commit(), c.Self.PrimaryDatacenter, c.Dev, c.NoCache,
		c.AllowUnprintable, c.DefaultPolicy, c.DefaultQueryTime, c.MaxQueryTime, c.DiscoveryMaxStale))
}

// mayStandIn reports whether a request is for the leader, and the replica has all that it needs.
func (c *request) mayStandIn(route berth.Route) bool {
	return c.s.readIndex != nil && c.Local && route.Leader && route.Datacenter == "" &&
		c.row.discovery && !c.row.incremental && !c.Form.Has("near") && c.Clean == "" && c.isStored == nil
}

// stoodIn serves a read from the replica in the leader's place. If it returns false, the request must be forwarded.
func (c *request) stoodIn() bool {
	question := readindex.Question{Token: c.Secret, Consistent: c.Opts.Consistency == berth.ConsistencyConsistent}
	blocking := c.Opts.MinIndex > 0
	for {
		former := c.Lease
		c.Lease = c.s.readIndex.Acquire(c.Ctx, question, blocking)
		if former != nil && former.Undone() { // the restored data is news, whatever its index
			c.endWait()
		}
		if c.Lease == nil || c.Lease.Mode != c.s.cfg.Store.ACLMode() || c.Authorize() != nil {
			return false
		}
		v, err := c.row.handle(&c.Call)
		switch ended := c.Lease.Ended() || signal.Closed(c.Opts.Wake); {
		case !errors.Is(err, web.ErrUnconfirmed):
			c.Respond(v, err)
			return true
		case errors.Is(err, web.ErrWaited) && !ended:
			c.endWait()
		case c.Opts.MinIndex == 0 || !ended:
			if c.Lease.Undone() {
				c.endWait()
			}
			return false
		}
	}
}

// endWait makes a blocking query a plain read, here and at the leader.
func (c *request) endWait() {
	if c.Opts.MinIndex > 0 {
		c.Opts.MinIndex, c.Form = 0, c.Form.With("index", "0")
		c.Request.URL.RawQuery = c.Form.Encode()
	}
}
