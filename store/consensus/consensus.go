// Package consensus puts commands into a log that the servers agree on, and returns the result of each command. It has raft,
// raft's files and the batches of commands. It does not know what the commands mean.
package consensus

import (
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"berth/internal/signal"
	"berth/store/command"
)

// Raft's timing at multiplier 1. A dead leader is replaced after one to three heartbeat timeouts, or earlier when a
// connection has ended: see expectElection.
const (
	baseHeartbeat = 700 * time.Millisecond
	baseElection  = 700 * time.Millisecond
	baseLease     = 400 * time.Millisecond
	raftPool      = 3
	raftTimeout   = 10 * time.Second
)

// Settings tune raft.
type Settings struct {
	Multiplier        int    // scales the timeouts
	SnapshotThreshold uint64 // entries between snapshots
	SnapshotInterval  time.Duration
	TrailingLogs      uint64 // entries kept after a snapshot
	NoPreVote         bool   // elections without a vote before the vote
	SegmentBytes      int    // size of a file of the log
	TrailingBytes     int64  // of the log's full files, beyond which the oldest are removed early; 0: no limit

	// These mark the settings that an operator has chosen, which TrailingBytes does not override.
	HasThreshold, HasInterval, HasTrailingLogs bool
}

// Options of a Log. Dir, Joining, IsOlder and the callbacks that begin with On may be left out.
type Options struct {
	Dir  string // "": in memory
	ID   string // this server's, in raft
	Addr string // where the other servers reach this one
	Settings
	Logger  *slog.Logger
	Network Network

	// AddressOf gives a server's present address by its ID; "": not known, raft uses the one in its configuration.
	AddressOf func(id string) string

	// MayRemove is asked at the leader before each removal of a server, and can refuse it; nil: it refuses none.
	MayRemove func(id string) error

	// ContactLimit is how long a healthy follower may hear nothing from its leader; nil: as briefly as possible.
	ContactLimit func() time.Duration

	Machine    Machine        // applies the entries
	NewMachine func() Machine // makes one for a moment, to recover by peers.json

	// Fatal is called when a damaged entry is read while the server runs. It does not return.
	Fatal func(error)

	// OnClusterID is called once, when this server gets its cluster ID. It must only signal.
	OnClusterID func()
	// Joining returns the only cluster that may claim this server while it has no ID; "": any.
	Joining func() string

	// IsOlder reports whether a server is known to run a release whose requests name no recipient.
	IsOlder func(id string) bool
	// OnBlank is called while a follower refuses to count as a voter, because it has lost its data. The leader must remove
	// it and add it again. Like the next three, it must only signal.
	OnBlank func(id string)
	// OnCalled gets the address of each server that sends a request, while this one has never had another voter.
	OnCalled func(addr string)
	// OnHeartbeat gets the commit index of a leader's heartbeat, which those of 0.2.0 and older lack.
	OnHeartbeat func(committed uint64)
	// OnDiverged is called once, when a leader contradicts committed entries. Call Stop, which sets the files aside, and
	// open the log again.
	OnDiverged func()
}

// Machine applies the entries of the log. For each entry it returns a command.Result.
type Machine interface {
	raft.FSM
	// Replay applies entries that are known to be committed, before raft starts.
	Replay(logs raft.LogStore, first, last uint64) error
}

// Network carries raft's messages on the server port.
type Network interface {
	RaftListener() net.Listener
	DialRaft(addr string, timeout time.Duration) (net.Conn, error)
	CloseRaft() // ends all connections of raft
}

// Log is this server's part in raft. Create it with Open, then call Start and Run. All other methods may be called at any
// time; before Start they answer that there is no leader.
type Log struct {
	opt    Options
	log    hclog.Logger
	logs   raft.LogStore
	stable raft.StableStore
	snaps  raft.SnapshotStore
	disk   *storage  // nil in memory
	cache  cachedLog // in front of disk
	trans  *raft.NetworkTransport
	raft   atomic.Pointer[raft.Raft]
	notify chan bool // leadership gained and lost, in order
	batch  *batcher

	commits  signal.Broadcast          // see nextCommit
	lateAt   atomic.Pointer[time.Time] // see wary
	identity identity
	timeouts timeouts
	tuning   tuning

	rewindable  rewindableLog              // logs, as raft sees them
	followers   sync.Map                   // a Position by raft.ServerID, see noteFollower
	untrimmed   atomic.Int64               // bytes, see trimMemory
	rounds      rounds                     // of Verify
	barrierTerm atomic.Uint64              // the last term in which this server led and had applied all earlier entries
	diverged    atomic.Pointer[divergence] // why Stop sets the files aside

	requests  chan raft.RPC      // to raft, after the checks
	passing   sync.WaitGroup     // what hands requests of other servers to raft
	stopped   chan struct{}      // closed when raft has ended
	successor raft.ServerAddress // the leader at that time, when it is another server; set before

	// restoring makes Stop wait for a restore. A handover would cut that short, and a shutdown makes raft panic.
	restoring signal.Mutex
	// removing keeps two removals from each counting on the other's vote.
	removing signal.Mutex
}

// Open opens the log and the snapshots. It does not yet take part in the cluster.
func Open(o Options) (*Log, error) {
	l := &Log{opt: o, log: newLibLogger(o.Logger, "raft"), notify: make(chan bool, 16), stopped: make(chan struct{})}
	l.batch, l.requests = newBatcher(l), make(chan raft.RPC)
	l.tuning.changed = make(chan struct{}, 1)
	if o.Dir == "" {
		mem := raft.NewInmemStore()
		l.logs, l.stable, l.snaps = mem, mem, raft.NewInmemSnapshotStore()
		return l, nil
	}
	disk, err := openStorage(o)
	if err != nil {
		return nil, err
	}
	l.cache.LogStore = disk
	l.disk, l.logs, l.stable, l.snaps = disk, &l.cache, disk, disk.snaps
	stored, _ := disk.rec.now()
	l.identity.id = string(stored.Stable[clusterKey])
	return l, nil
}

func (l *Log) config() *raft.Config {
	c, rc := l.opt.Settings, raft.DefaultConfig()
	rc.LocalID, rc.Logger, rc.NotifyCh = raft.ServerID(l.opt.ID), l.log, l.notify
	k := time.Duration(c.Multiplier)
	rc.HeartbeatTimeout, rc.ElectionTimeout, rc.LeaderLeaseTimeout = k*baseHeartbeat, k*baseElection, k*baseLease
	rc.MaxAppendEntries = maxBatchEntries
	rc.CommitTimeout = idleAppend
	rc.SnapshotThreshold, rc.SnapshotInterval, rc.TrailingLogs = c.SnapshotThreshold, c.SnapshotInterval, c.TrailingLogs
	rc.BatchApplyCh, rc.ShutdownOnRemove, rc.PreVoteDisabled = true, false, c.NoPreVote
	rc.NoSnapshotRestoreOnStart = true // replay has done that, and more
	return rc
}

// Start applies everything that is known to be committed, and then takes part in the cluster. If this server is the only
// voter, it leads at once.
func (l *Log) Start() error {
	rc := l.config()
	l.timeouts.log, l.timeouts.normal, l.timeouts.short = l.log, rc.HeartbeatTimeout, rc.LeaderLeaseTimeout
	l.trans = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:  &stream{Listener: l.opt.Network.RaftListener(), net: l.opt.Network, addr: advertised(l.opt.Addr), lost: l.expectElection},
		MaxPool: raftPool, Timeout: raftTimeout, Logger: l.log, ServerAddressProvider: addresses(l.opt.AddressOf),
	})
	err := l.start(rc)
	if err != nil {
		l.trans.Close()
		l.Close()
		return err
	}
	if l.Alone() {
		l.elect()
	}
	return nil
}

func (l *Log) start(rc *raft.Config) error {
	if err := l.recover(rc); err != nil {
		return err
	}
	if err := l.replay(l.disk.committed()); err != nil {
		return err
	}
	l.identity.opened = time.Now()
	guarded := raftTransport{l.trans, l}
	l.rewindable.LogStore, l.rewindable.raft = l.logs, &l.raft
	r, err := raft.NewRaft(rc, l.opt.Machine, &l.rewindable, ballots{l.stable, l}, l.snaps, guarded)
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}
	l.tuning.mu.Lock()
	defer l.tuning.mu.Unlock()
	l.raft.Store(r)
	l.tuned()
	l.holdElections()
	l.passing.Go(guarded.pass)
	return nil
}

// replay applies everything that is known to be committed, so that stale reads and DNS have it before there is a leader.
// Raft itself only restores the last snapshot, and learns from a leader what is committed.
func (l *Log) replay(upTo uint64) error {
	if l.disk == nil {
		return nil
	}
	all, err := l.snaps.List()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	from := uint64(1)
	if len(all) > 0 {
		_, state, err := l.snaps.Open(all[0].ID)
		if err != nil {
			return fmt.Errorf("open snapshot %s: %w", all[0].ID, err)
		}
		if err := l.opt.Machine.Restore(state); err != nil {
			return fmt.Errorf("read snapshot %s: %w", all[0].ID, err)
		}
		from = all[0].Index + 1
	}
	return l.opt.Machine.Replay(l.disk, from, upTo)
}

// Run puts proposals into the log, and trims it, until ctx ends. Then it refuses those that still wait.
func (l *Log) Run(ctx context.Context) error {
	defer signal.Start(ctx, l.keepTrimmed)()
	return l.batch.run(ctx)
}

// Propose puts a command into the log, waits until the command has been applied here, and returns the machine's result.
// berth.ErrNotLeader means that the command was surely not written.
func (l *Log) Propose(ctx context.Context, data []byte) (command.Result, error) {
	if l.disk == nil && l.untrimmed.Add(int64(len(data))) > cacheBytes {
		l.trimMemory()
	}
	return l.batch.propose(ctx, data)
}

// Leads tells whether raft says that this server leads.
func (l *Log) Leads() bool {
	r := l.raft.Load()
	return r != nil && r.State() == raft.Leader
}

// Leader is the address of the leader, "" while there is none.
func (l *Log) Leader() string {
	r := l.raft.Load()
	if r == nil {
		return ""
	}
	if r.State() == raft.Leader { // each read asks, and LeaderWithID takes a lock
		return l.opt.Addr
	}
	addr, _ := leaderOf(r)
	if addr == "" {
		select {
		case <-l.stopped:
			addr = l.successor // raft itself forgets it when it ends
		default:
		}
	}
	return string(addr)
}

// Leadership sends true when this server becomes the leader and false when it no longer is, in order.
func (l *Log) Leadership() <-chan bool { return l.notify }

// WatchLeader calls changed when the leader may have changed, until ctx ends.
func (l *Log) WatchLeader(ctx context.Context, changed func()) {
	ch := make(chan raft.Observation, 16)
	obs := raft.NewObserver(ch, false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState: // see leaderOf
			return true
		}
		return false
	})
	r := l.raft.Load()
	r.RegisterObserver(obs)
	defer r.DeregisterObserver(obs)
	for {
		changed()
		select {
		case <-ctx.Done():
			return
		case <-ch:
		}
	}
}

// LastContact is the time since this server heard from the leader: 0 only on the leader, negative if it never has.
func (l *Log) LastContact() time.Duration {
	r := l.raft.Load()
	if r == nil {
		return -1
	}
	if r.State() == raft.Leader {
		return 0
	}
	if t := r.LastContact(); !t.IsZero() {
		return max(time.Nanosecond, time.Since(t))
	}
	return -1
}

// Progress is how far a server's log reaches.
type Progress struct {
	LastContact time.Duration // see Log.LastContact
	LastTerm    uint64        // of the last entry
	LastIndex   uint64
}

// Progress returns how far this server's log reaches.
func (l *Log) Progress() Progress {
	p := Progress{LastContact: l.LastContact()}
	if p.LastContact > 0 && (l.disk.failing() || l.ReadOnly()) { // heartbeats go on, but a quorum cannot count on it
		p.LastContact = -1
	}
	if r := l.raft.Load(); r != nil {
		p.LastIndex = r.LastIndex()
		p.LastTerm, _ = strconv.ParseUint(r.Stats()["last_log_term"], 10, 64) // always a number
	}
	return p
}

// AppliedAll tells whether the machine has applied everything that this server knows to be committed.
func (l *Log) AppliedAll() bool {
	r := l.raft.Load()
	return r != nil && r.CommitIndex() > 0 && r.AppliedIndex() >= r.CommitIndex()
}

// Recalled tells whether this server's files had everything that was committed when the server ended.
func (l *Log) Recalled() bool {
	return l.disk.committed() > 0 && !l.disk.lacksEntries()
}

// Committed records that entries up to index are committed, for the next start.
func (l *Log) Committed(index uint64) { l.disk.commit(index) }

// Stats are raft's counters; nil before Start.
func (l *Log) Stats() map[string]string {
	if r := l.raft.Load(); r != nil {
		return r.Stats()
	}
	return nil
}

// EntryHash identifies the log's entry at index. Two servers with the same hash have the same log up to this entry. It is 0
// when this server does not have the entry.
func (l *Log) EntryHash(index uint64) uint64 {
	var e raft.Log
	if index == 0 || l.logs.GetLog(index, &e) != nil {
		return 0
	}
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, e.Index, e.Term, e.Type, e.AppendedAt.UnixNano())
	_, _ = h.Write(e.Data)
	return h.Sum64() | 1
}

// SnapshotMeta describes a snapshot of the present term. Its ID has the same form as raft's own.
func (l *Log) SnapshotMeta(index uint64, size int64) raft.SnapshotMeta {
	term := uint64(1) // before raft runs
	if r := l.raft.Load(); r != nil {
		term = r.CurrentTerm()
	}
	id := fmt.Sprintf("%d-%d-%d", term, index, time.Now().UnixMilli())
	return raft.SnapshotMeta{Version: raft.SnapshotVersionMax, ID: id, Index: index, Term: term, Size: size}
}

const restoreTimeout = time.Minute

// Restore replaces the machine's state on all servers. The new state has size bytes and was checked; index is the newest
// index in it.
func (l *Log) Restore(index uint64, size int64, state io.Reader) error {
	l.restoring.Lock()
	defer l.restoring.Unlock()
	meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: index, Size: size}
	if err := l.disk.restore(func() error { return l.raft.Load().Restore(meta, state, restoreTimeout) }); err != nil {
		return err
	}
	if err := l.Barrier(restoreTimeout); err != nil {
		return fmt.Errorf("wait until it is applied: %w", err)
	}
	return nil
}

// handedOver limits the wait for the first message of the new leader.
const handedOver = 500 * time.Millisecond

// awaitSuccessor returns the next leader, for requests that still wait here. It returns "" when there is none within
// handedOver.
func (l *Log) awaitSuccessor(r *raft.Raft) raft.ServerAddress {
	for until := time.Now().Add(handedOver); !l.Alone() && time.Now().Before(until); time.Sleep(5 * time.Millisecond) {
		if addr, id := leaderOf(r); addr != "" && string(id) != l.opt.ID {
			return addr
		}
	}
	return ""
}

// Stopped is closed when raft has ended. Leader is then the server that took over.
func (l *Log) Stopped() <-chan struct{} { return l.stopped }

// Stop hands leadership to another server, if one can take it, and ends raft.
func (l *Log) Stop() error {
	r := l.raft.Load()
	if r == nil {
		l.Close()
		return nil
	}
	l.restoring.Lock()
	defer l.restoring.Unlock()
	if r.State() == raft.Leader && !l.Alone() && !l.Diverged() {
		if err := r.LeadershipTransfer().Error(); err != nil {
			l.log.Warn("leadership could not be handed over", "err", err)
		}
	}
	l.successor = l.awaitSuccessor(r)
	done := r.Shutdown()
	l.opt.Network.CloseRaft() // raft would wait for peers that do not answer
	if l.disk != nil {
		l.disk.end()
	}
	err := done.Error()
	close(l.stopped)
	l.passing.Wait()
	l.trans.Close()
	if found := l.diverged.Load(); found != nil && err == nil {
		err = l.disk.giveUpHistory(found)
	}
	l.Close()
	return err
}

// wait returns a future's error. When the library shuts down, it never answers some futures; for these, wait ends when raft
// has ended.
func (l *Log) wait(f raft.Future) error {
	answer := make(chan error, 1)
	go func() { answer <- f.Error() }()
	select {
	case err := <-answer:
		return err
	case <-l.stopped:
	}
	select {
	case err := <-answer:
		return err
	default:
		return raft.ErrRaftShutdown
	}
}

// Close closes the log's files. Stop does so too.
func (l *Log) Close() {
	if l.disk != nil {
		_ = l.disk.Close()
	}
}
