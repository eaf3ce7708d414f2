// Package lag measures how far servers are behind the leader, and picks a current one.
package lag

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"berth/internal/backoff"
	"berth/store/consensus"
	"berth/store/internal/leaderclock"
	"berth/store/internal/rpc"
	"berth/store/replica"
	"berth/store/state"
)

// raft's last contact does not show that a server is current: heartbeats go on while the disk is full or the state machine is
// stuck. So each server samples the leader's commit index. Its lag is the age of the newest sample that it has applied.
const (
	followerSampleEvery = 250 * time.Millisecond // it asks only if no heartbeat has counted for that long
	leaderSampleEvery   = time.Second            // it only watches its own state machine
	clockEvery          = 5 * time.Second        // heartbeats lack the leader's time
	appliedPoll         = 25 * time.Millisecond
	maxSamples          = 1024
)

// commitSample says that at that time nothing after index was committed.
type commitSample struct {
	index    uint64
	at, came time.Time
}

// Meter turns samples into a lag. All methods may be called from any goroutine.
type Meter struct {
	currentAt atomic.Pointer[time.Time] // of the newest sample that is applied
	overdue   atomic.Bool               // a sample has been pending for longer than replication takes
	heard     atomic.Pointer[time.Time] // the last heartbeat
	asked     atomic.Int64              // wall time of the leader's last response, so that a jump causes a question

	// Run sets these before its first sample.
	applied func(index uint64) bool
	clock   *leaderclock.Clock
	due     *time.Timer // the next question

	mu      sync.Mutex     // guards the rest
	pending []commitSample // not applied yet, oldest first
	newest  time.Time      // of all samples
}

// Heard takes the commit index of a heartbeat, which the leader has sent after the one before arrived. That keeps a current
// server current, but does not make one so: after a pause of the process or the network, several old ones may arrive.
func (m *Meter) Heard(index uint64) {
	now := time.Now()
	before := m.heard.Swap(&now)
	if before == nil || m.Lag(false) > 0 {
		return
	}
	m.add(commitSample{index, *before, now})
	if m.settle(now); !m.overdue.Load() && time.Duration(m.clock.Local()-m.asked.Load()).Abs() < clockEvery {
		m.due.Reset(followerSampleEvery)
	}
}

func (m *Meter) add(s commitSample) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !s.at.Before(m.newest) { // a response and a heartbeat can overtake each other
		m.pending, m.newest = append(m.pending[:min(len(m.pending), maxSamples-1)], s), s.at
	}
}

// settle drops the samples that are applied, and reports whether none is left.
func (m *Meter) settle(now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	// Newest first: an older sample may be of entries that the next leader has discarded.
	for i, s := range slices.Backward(m.pending) {
		if m.applied(s.index) {
			m.currentAt.Store(&s.at)
			m.pending = m.pending[i+1:]
			break
		}
	}
	m.overdue.Store(len(m.pending) > 0 && now.Sub(m.pending[0].came) >= followerSampleEvery)
	return len(m.pending) == 0
}

// Lag is 0 while samples arrive and are applied in time, so that the pause between two samples
// does not count against max_stale.
func (m *Meter) Lag(leads bool) time.Duration {
	overdue := m.overdue.Load()
	if leads && !overdue {
		return 0
	}
	at := m.currentAt.Load()
	if at == nil {
		return replica.Never
	}
	if age := time.Since(*at); overdue || age >= Limit {
		return age
	}
	return 0
}

// Config is what a Meter needs to run.
type Config struct {
	RPC    *rpc.Client        // asks the leader for its commit index
	Clock  *leaderclock.Clock // gets the leader's time with each response
	Raft   *consensus.Log     // is only read
	State  func() *state.Store
	Router interface{ LeaderChanged() <-chan struct{} }
}

// Run feeds the meter until ctx ends.
func (m *Meter) Run(ctx context.Context, cfg Config) error {
	raft, servers := cfg.Raft, NewSurveyor(cfg.RPC)
	defer servers.Wait()
	m.applied = func(index uint64) bool { return raft.Applied(index, cfg.State().Index()) }
	m.clock, m.due = cfg.Clock, time.NewTimer(0)
	for ctx.Err() == nil {
		changed, now := cfg.Router.LeaderChanged(), time.Now()
		next := now.Add(followerSampleEvery)
		if raft.Leads() {
			m.add(commitSample{raft.CommitIndex(), now, now})
			cfg.Clock.Observe(0)
			next = now.Add(leaderSampleEvery)
		} else if addr := raft.Leader(); addr != "" {
			if status, ok := servers.Survey(ctx, changed, addr)[addr]; ok && status.leads() {
				m.add(commitSample{cmp.Or(status.CommitIndex, status.LastIndex), now, now})
				m.asked.Store(cfg.Clock.Local())
				cfg.Clock.Observe(status.Now)
			}
		}
		m.due.Reset(time.Until(next))
		for !m.settle(time.Now()) && time.Now().Before(next) {
			if backoff.Sleep(ctx, appliedPoll) != nil {
				return nil
			}
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-m.due.C:
		}
	}
	return nil
}

// Limit is the lag up to which a server counts as current.
const Limit = time.Second
