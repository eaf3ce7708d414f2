package replica

import (
	"context"
	"crypto/rand"
	"math"
	"slices"
	"sync"
	"time"

	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/state"
)

const (
	framePause   = 20 * time.Millisecond // between frames of changes; the first one is sent at once
	frameRows    = 256                   // a frame with so many rows takes no further commit
	maxKept      = 4096                  // frames that a follower may be behind
	maxKeptBytes = 64 << 20
)

// Server has the functions of its server that a Feed needs.
type Server struct {
	State         func() *state.Store       // a restore replaces it
	EntryHash     func(index uint64) uint64 // of the log's entry at index; 0: this server does not have the entry
	InTouch       func() bool               // this server hears from the leader and has all that was committed at its start
	Leader        func() string             // its address, "" while there is none
	LeaderChanged func() <-chan struct{}    // closed at the next change of Leader
	LastContact   func() time.Duration      // since this server had all that the leader had committed
	Now           func() int64              // the leader's wall clock in Unix nanoseconds; may be nil
}

// Feed is the server's end of all change streams. It collects the commits of each framePause, keeps only the last change of each
// row in a frame, and encodes the frame once for all followers. A server that starts publishes its log again. Frames are small, so
// that followers that were nearly up to date then get only the end of the log.
type Feed struct {
	server Server
	id     string // of this process: followers resume by frame number only at the same feed
	wake   chan struct{}
	began  chan struct{} // closed when there are frames of the log that the server had at its start

	mu      sync.Mutex // guards the rest
	pending []deltas   // the next frames
	index   uint64     // of the last commit
	reset   bool       // the state was replaced: followers need a snapshot
	seq     uint64     // number of the last frame, which may still be encoded
	frames  []frame
	size    int           // of frames, in bytes
	ready   uint64        // number of the last frame in frames, or seq after a reset
	since   uint64        // frames and pending have all changes after this index, or unknown
	more    chan struct{} // closed and replaced when there is a new frame
	shared  *snapshot     // nil: no follower receives one
}

type frame struct {
	seq, index uint64
	data       []byte
}

// unknown is Feed.since while the state is new or was just replaced. A restored state has the index with which it was saved. So
// the index does not show which followers have this state, and followers of other servers can resume only after the next
// commit.
const unknown = math.MaxUint64

// NewFeed returns the feed of a server that has just started.
func NewFeed(s Server) *Feed {
	return &Feed{server: s, id: rand.Text(), wake: make(chan struct{}, 1), began: make(chan struct{}), since: unknown, more: make(chan struct{})}
}

// Publish adds a commit. It runs on the goroutine that applies the log, so it only copies.
func (f *Feed) Publish(c state.Commit) {
	f.mu.Lock()
	if f.since == unknown {
		f.since = c.Index - 1
	}
	f.index = c.Index
	if len(c.Deltas)+len(c.Queries) > 0 {
		if n := len(f.pending); n == 0 || len(f.pending[n-1].Deltas)+len(f.pending[n-1].Queries) >= frameRows {
			f.pending = append(f.pending, deltas{Indexes: new(state.CatalogIndexes)})
		}
		d := &f.pending[len(f.pending)-1]
		d.Index, d.Deltas = c.Index, append(d.Deltas, c.Deltas...)
		d.Queries = append(d.Queries, c.Queries...)
		if f.server.State != nil {
			d.Indexes.Add(c, f.server.State().Read())
		}
	}
	for _, ch := range c.Changes {
		if ch.All {
			f.reset, f.pending, f.since = true, nil, unknown
		}
	}
	busy := len(f.pending) > 0 || f.reset
	f.mu.Unlock()
	if busy {
		signal.Wake(f.wake)
	}
}

// Run makes frames of the published commits until ctx ends.
func (f *Feed) Run(ctx context.Context) error {
	began := sync.OnceFunc(func() { close(f.began) })
	for {
		for more := true; more; {
			var err error
			if more, err = f.makeFrame(); err != nil {
				return err
			}
		}
		began()
		if backoff.Sleep(ctx, framePause) != nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-f.wake:
		}
	}
}

// makeFrame makes the next frame, if there are changes for one.
func (f *Feed) makeFrame() (made bool, err error) {
	d, ok := f.takePending()
	if !ok {
		return false, nil
	}
	d.EntryHash = f.server.EntryHash(d.Index)
	data, err := encodeFrame(frameDeltas, &d)
	if err == nil {
		data, err = pack(data)
	}
	if err != nil {
		return false, err
	}
	f.add(frame{d.Seq, d.Index, data})
	return true, nil
}

// takePending numbers the next frame and returns it. ok is false when there is nothing to send.
func (f *Feed) takePending() (d deltas, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.reset {
		f.reset = false
		f.frames, f.size = nil, 0
		f.seq += 2 // no follower has the frame before the next one, so all take a snapshot
		f.ready = f.seq
		f.wakeFollowers()
	}
	if len(f.pending) == 0 {
		return d, false
	}
	d, f.pending = f.pending[0], f.pending[1:]
	f.seq++
	d.Seq, d.Deltas = f.seq, lastChanges(d.Deltas)
	return d, true
}

// lastChanges keeps the last change of each row. The changes stay in order, so that a row still comes after the rows that it
// refers to.
func lastChanges(all []state.Delta) []state.Delta {
	if len(all) < 2 {
		return all
	}
	last := make(map[string]int, len(all))
	for i := range all {
		last[all[i].Key()] = i
	}
	if len(last) == len(all) {
		return all
	}
	out := make([]state.Delta, 0, len(last))
	for i := range all {
		if last[all[i].Key()] == i {
			out = append(out, all[i])
		}
	}
	return out
}

// add makes a frame available to followers and drops old ones.
func (f *Feed) add(fr frame) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.frames = append(f.frames, fr)
	f.ready = fr.seq
	f.size += len(fr.data)
	for len(f.frames) > maxKept || f.size > maxKeptBytes && len(f.frames) > 1 {
		f.size -= len(f.frames[0].data)
		f.since = f.frames[0].index
		f.frames[0].data = nil
		f.frames = f.frames[1:]
	}
	f.wakeFollowers()
}

// wakeFollowers wakes all followers. The caller holds the lock.
func (f *Feed) wakeFollowers() {
	close(f.more)
	f.more = make(chan struct{})
}

// after returns the frames after seq, and a channel that is closed when there are more. ok is false when some of the frames are
// no longer there.
func (f *Feed) after(seq uint64) (frames []frame, more <-chan struct{}, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if seq == f.seq || seq == f.ready {
		return nil, f.more, true
	}
	if !f.kept(seq) {
		return nil, nil, false
	}
	return slices.Clone(f.frames[seq+1-f.frames[0].seq:]), f.more, true
}

// kept tells whether there are frames after seq, without a gap. The caller holds the lock.
func (f *Feed) kept(seq uint64) bool {
	return len(f.frames) > 0 && seq <= f.seq && seq+1 >= f.frames[0].seq
}

// resume returns the number of the frame after which a follower can go on without a snapshot. The follower must have followed
// this feed, or the feed of another server whose log has the same entry at the follower's index.
func (f *Feed) resume(at position) (seq uint64, ok bool) {
	if at.feed == f.id {
		if _, _, ok := f.after(at.seq); ok {
			return at.seq, true
		}
	}
	if at.entryHash == 0 || at.entryHash != f.server.EntryHash(at.index) || f.server.State().Index() < at.index {
		return 0, false
	}
	return f.seqAt(at.index)
}

// seqAt returns the number of the last frame whose changes a state at index already has. ok is false when the feed lacks some of
// the later changes.
func (f *Feed) seqAt(index uint64) (seq uint64, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.reset || index < f.since || index > f.index {
		return 0, false
	}
	for _, fr := range f.frames {
		if fr.index > index {
			return fr.seq - 1, true
		}
	}
	return f.ready, true
}
