package httpapi

import (
	"errors"
	"fmt"
	"time"

	"berth"
	"berth/internal/readindex"
	"berth/internal/version"
)

// errUnconfirmed means that the replica's result may differ from the leader's. No header has been set.
var errUnconfirmed = errors.New("the leader has not confirmed this read")

// newReadIndex returns nil unless this agent may stand in for the leader. The leader's version and options shape a
// forwarded read, so both must have the same.
func newReadIndex(c *Config) *readindex.Client {
	if c.ReadIndex == nil || c.Authorizer != nil {
		return nil
	}
	return c.ReadIndex(fmt.Sprintln(version.Number(), version.Commit(), c.Self.PrimaryDatacenter, c.Dev, c.NoCache,
		c.TranslateWANAddrs, c.AllowUnprintable, c.DefaultPolicy, c.DefaultQueryTime, c.MaxQueryTime, c.DiscoveryMaxStale))
}

// mayStandIn reports whether a request is for the leader, and the replica has all that it needs.
func (c *call) mayStandIn(route berth.Route) bool {
	return c.s.readIndex != nil && c.local && route.Leader && route.Datacenter == "" &&
		c.endpoint.discovery && !c.endpoint.incremental && !c.form.has("near") && c.clean == "" && c.isStored == nil
}

// stoodIn serves a read from the replica in the leader's place. If it returns false, the request must be forwarded.
func (c *call) stoodIn() bool {
	question := readindex.Question{Token: c.secret, Consistent: c.opts.Consistency == berth.ConsistencyConsistent}
	deadline := time.Now().Add(c.opts.MaxWait)
	for {
		former := c.lease
		c.lease = c.s.readIndex.Acquire(c.ctx, question, c.opts.MinIndex > 0)
		if former != nil {
			c.shortenWait(time.Until(deadline), former.Undone())
		}
		if c.lease == nil || c.lease.Mode != c.s.cfg.Store.ACLMode() || c.judge() != nil {
			return false
		}
		if v, err := c.endpoint.handle(c); !errors.Is(err, errUnconfirmed) {
			c.respond(v, err)
			return true
		}
		if c.opts.MinIndex == 0 || !c.lease.Ended() {
			c.shortenWait(time.Until(deadline), c.lease.Undone())
			return false
		}
	}
}

// shortenWait leaves a blocking query the rest of its time, here or at the leader. After a restore the data is news,
// whatever its index.
func (c *call) shortenWait(rest time.Duration, restored bool) {
	if c.opts.MinIndex == 0 {
		return
	}
	if rest <= 0 || restored {
		c.opts.MinIndex, c.form = 0, c.form.with("index", "0")
	} else {
		c.opts.MaxWait, c.form = rest, c.form.with("wait", rest.String())
	}
	c.r.URL.RawQuery = c.form.encode()
}

// readLeased is read under a lease. The response has the headers that the leader would set.
func readLeased[T any](c *call, f reader[T]) (T, error) {
	q := c.opts
	q.Consistency, q.Wake, q.Replaced = berth.ConsistencyDefault, c.lease.Disturbed, &c.lease.Replaced
	v, meta, err := f.since(c.ctx, q, c.lease.Since)
	if err != nil || !c.lease.Covers(c.ctx, meta.Index) {
		return v, errUnconfirmed
	}
	c.setMeta(berth.QueryMeta{Index: meta.Index, KnownLeader: true})
	c.setEffective()
	return v, nil
}
