package replica

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// StaleAfter is the lag from which on a server should not be followed. It is longer than the pause
// between heartbeats, and than a usual election.
const StaleAfter = 2 * time.Second

var errAbandoned = errors.New("server is behind the leader or silent, and another one is current")

// source is the stream that a replica follows or waits for.
type source struct {
	addr    string
	cancel  context.CancelCauseFunc
	exact   atomic.Bool // see heartbeat.Exact
	loading atomic.Bool // a snapshot is being received
}

// Source returns the address of the server that the replica follows or waits for, or "". exact
// reports whether this server's heartbeats count missing entries as lag.
func (r *Replica) Source() (addr string, exact bool) {
	if s := r.source.Load(); s != nil {
		return s.addr, s.exact.Load()
	}
	return "", false
}

// Abandon makes Follow pick another server at once, if it follows the one at addr. It does not
// interrupt a snapshot: one that fills a slow link makes every server look silent in turn.
func (r *Replica) Abandon(addr string) {
	if s := r.source.Load(); s != nil && s.addr == addr && !s.loading.Load() {
		s.cancel(errAbandoned)
	}
}
