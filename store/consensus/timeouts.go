package consensus

import (
	"cmp"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"berth/internal/signal"
)

// tuning has the options that a reload has changed.
type tuning struct {
	mu  sync.Mutex // guards set, and that raft is set
	set *Settings

	changed chan struct{} // has one slot
}

// Tune sets when raft makes snapshots and how much of the log it keeps after one. Before Start it only stores the options.
func (l *Log) Tune(c Settings) {
	l.tuning.mu.Lock()
	defer l.tuning.mu.Unlock()
	l.tuning.set = &c
	signal.Wake(l.tuning.changed)
	l.tuned()
}

// settings returns the options in force.
func (l *Log) settings() Settings {
	l.tuning.mu.Lock()
	defer l.tuning.mu.Unlock()
	return *cmp.Or(l.tuning.set, &l.opt.Settings)
}

// tuned passes the options of a reload to a running raft. The caller holds the mutex of l.tuning.
func (l *Log) tuned() {
	r, set := l.raft.Load(), l.tuning.set
	if r == nil || set == nil {
		return
	}
	c := r.ReloadableConfig()
	c.SnapshotThreshold, c.SnapshotInterval, c.TrailingLogs = set.SnapshotThreshold, set.SnapshotInterval, set.TrailingLogs
	if err := r.ReloadConfig(c); err != nil {
		l.log.Error("raft refused the options for snapshots", "err", err)
	}
}

// shortFor is how long changed timeouts last: long enough for two elections.
const shortFor = 3 * time.Second

// timeouts are raft's timeouts for heartbeats and elections. They are shorter for a moment when a server may have died.
type timeouts struct {
	log           hclog.Logger
	normal, short time.Duration

	mu    sync.Mutex    // guards what follows
	until time.Time     // when the normal ones hold again
	disk  time.Duration // see allowFor
	held  bool          // see hold
}

// expectElection shortens the timeouts for a moment. A server whose connection has just ended is probably dead, and may have
// been the leader. If another server leads, or the leader is alive, its heartbeats arrive within the short timeout and nothing
// happens.
func (l *Log) expectElection() {
	if r := l.raft.Load(); r != nil && r.State() != raft.Leader {
		l.timeouts.mu.Lock()
		defer l.timeouts.mu.Unlock()
		l.timeouts.setBriefly(r, l.timeouts.short)
	}
}

// allowFor extends the next election if storing a vote was slow. The candidate and then each voter make three such writes
// within one election timeout. The cap keeps a disk that has stalled once from delaying a retry for long.
func (t *timeouts) allowFor(r *raft.Raft, writeBegan time.Time) {
	const writes = 6
	t.mu.Lock()
	defer t.mu.Unlock()
	if write := time.Since(writeBegan); r != nil && writes*write > t.short {
		t.disk = writes * min(write, t.normal)
		t.setBriefly(r, r.ReloadableConfig().HeartbeatTimeout)
	}
}

func (t *timeouts) setBriefly(r *raft.Raft, timeout time.Duration) {
	t.set(r, timeout)
	t.until = time.Now().Add(shortFor)
	time.AfterFunc(shortFor, func() { t.restore(r) })
}

// restore sets the normal timeouts, unless they were changed again in the meantime. It does no harm after raft has ended.
func (t *timeouts) restore(r *raft.Raft) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !time.Now().Before(t.until) {
		t.disk = 0
		t.set(r, t.normal)
	}
}

// heldElection is the election timeout of a server that cannot win. A leader's request ends its candidacy.
const heldElection = 24 * time.Hour

// hold makes a candidate wait for a leader, and not start one election after another.
func (t *timeouts) hold(r *raft.Raft, held bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.held != held {
		t.held = held
		t.set(r, r.ReloadableConfig().HeartbeatTimeout)
	}
}

func (t *timeouts) set(r *raft.Raft, timeout time.Duration) {
	c := r.ReloadableConfig()
	c.HeartbeatTimeout, c.ElectionTimeout = timeout, max(timeout, t.disk)
	if t.held {
		c.ElectionTimeout = heldElection
	}
	if err := r.ReloadConfig(c); err != nil {
		t.log.Error("raft's timeouts could not be set", "err", err)
	}
}
