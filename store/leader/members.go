package leader

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"berth"
	hostremoval "berth/internal/join/removal"
	"berth/internal/signal"
	"berth/store/member"
)

const (
	retryAfter = time.Second // a look at all members that failed in part

	// staleGrace is how long the leader keeps servers and nodes that gossip does not know, after an election and after its own
	// start: gossip may not have found them again yet.
	staleGrace = 30 * time.Second

	// forgetAfter is how long this server must run before it removes nodes that gossip does not know.
	forgetAfter = 10 * time.Minute
)

// members makes the catalog and raft match the members in gossip, and the roster's revocations.
type members struct {
	*Config
	born      time.Time
	awaited   atomic.Int64 // time from born to the last AwaitMembers
	changed   *signal.Queue[berth.Member]
	again     chan struct{} // 1 slot: look at all members again
	departing departures
}

func newMembers(c *Config) members {
	return members{Config: c, born: time.Now(), changed: signal.NewQueue[berth.Member](1024), again: make(chan struct{}, 1)}
}

// MembersChanged makes the leader check members that have changed.
func (l *Leader) MembersChanged(all ...berth.Member) {
	l.members.changed.Put(all...)
	l.changed.Fire()
}

// LookAgain makes the leader check all members.
func (l *Leader) LookAgain() {
	l.members.lookAgain()
	l.changed.Fire()
}

// AwaitMembers gives nodes that gossip does not know as much time to join as after a start.
func (l *Leader) AwaitMembers() { l.members.awaited.Store(int64(time.Since(l.members.born))) }

func (d *members) lookAgain() {
	signal.Wake(d.again)
}

// follow checks all members at its start, at each interval and after LookAgain, and single members when they change.
func (d *members) follow(ctx context.Context) {
	tick := time.NewTicker(d.Interval)
	defer tick.Stop()
	d.changed.Drain() // the look at all members sees them
	retry := d.reconcileAll(ctx)
	again := time.NewTimer(retryAfter)
	defer again.Stop()
	for {
		if retry {
			again.Reset(retryAfter)
		}
		select {
		case <-ctx.Done():
			return
		case <-d.changed.Wake():
			for _, m := range latest(d.changed.Drain()) {
				retry = d.failed(ctx, d.reconcile(ctx, m), "member", m.Name) || retry
			}
		case <-tick.C:
			retry = d.reconcileAll(ctx)
		case <-d.again:
			retry = d.reconcileAll(ctx)
		case <-again.C:
			if retry {
				retry = d.reconcileAll(ctx)
			}
		}
	}
}

// failed tells whether there was an error. It logs the error, unless this server no longer leads.
func (d *members) failed(ctx context.Context, err error, what, name string) bool {
	if err == nil || ctx.Err() != nil {
		return false
	}
	d.Log.Warn("reconcile, will try again", what, name, "err", err)
	return true
}

// latest keeps the last event of each member.
func latest(events []berth.Member) []berth.Member {
	at := map[string]int{}
	var out []berth.Member
	for _, m := range events {
		if i, ok := at[m.Name]; ok {
			out[i] = m
			continue
		}
		at[m.Name] = len(out)
		out = append(out, m)
	}
	return out
}

// reconcileAll makes the catalog and raft match all members, and removes nodes that gossip has forgotten. It returns whether
// something failed and should be tried again soon.
func (d *members) reconcileAll(ctx context.Context) (retry bool) {
	retry = d.failed(ctx, d.removeRetired(), "roster", "servers")
	all := d.Members()
	known := make(map[string]bool, len(all))
	for _, m := range all {
		if ctx.Err() != nil {
			return false
		}
		known[strings.ToLower(m.Name)] = true
		retry = d.failed(ctx, d.reconcile(ctx, m), "member", m.Name) || retry
	}
	if len(all) == 0 {
		return true // gossip has not started yet
	}
	_, checks := d.State().Read().StateChecks(nil, berth.StatusAny)
	for _, c := range checks {
		if c.CheckID == berth.NodeHealthCheckID && !known[strings.ToLower(c.Node)] {
			retry = d.failed(ctx, d.nodeUnknown(ctx, c.Node), "node", c.Node) || retry
		}
	}
	return retry
}

// reconcile makes the catalog and raft match one member.
func (d *members) reconcile(ctx context.Context, m berth.Member) error {
	srv, isServer := member.ParseServer(m)
	if m.Status == berth.MemberFailed || m.Status == berth.MemberLeft {
		d.departing.gone(srv.ID)
	}
	var err error
	switch m.Status {
	case berth.MemberAlive:
		if isServer && !d.admitted(srv) {
			return nil
		}
		if isServer {
			err = d.addServer(srv)
		} else {
			err = d.dropConsulService(ctx, m.Name)
		}
		return errors.Join(err, d.nodeAlive(ctx, m))
	case berth.MemberFailed:
		return d.nodeFailed(ctx, m.Name)
	case berth.MemberNone:
		return d.nodeLeft(ctx, m)
	case berth.MemberLeft:
		if m.Name == d.Self.Node {
			return nil // a server that leaves is deregistered by the next leader
		}
		if isServer {
			err = d.removeServer(srv.ID, srv.Name)
		}
		if errors.Is(err, hostremoval.ErrQuorum) { // the next look at all members tries again
			return d.nodeFailed(ctx, m.Name)
		}
		return errors.Join(err, d.nodeLeft(ctx, m))
	}
	return nil
}
