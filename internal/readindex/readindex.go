// Package readindex lets a client agent serve catalog reads from its replica, with the result that the leader would
// give. The leader only says at which index its catalog is, once for all reads that wait. Whenever there is doubt, the
// read is forwarded instead. See docs/decisions/0014-reads-at-clients.md.
package readindex

import (
	"context"
	"sync"
	"time"

	"berth/internal/signal"
)

const (
	askLimit     = time.Second            // then reads are forwarded, and wait for a leader there
	catchUpLimit = 250 * time.Millisecond // of a blocking query, for a replica that is behind
	memory       = time.Second            // how long a position that the replica lacks prevents further questions
)

// Question is shared by reads with the same token and consistency.
type Question struct {
	Token      string
	Consistent bool // a quorum must confirm the leader
}

// Position is the leader's response. The zero value says that it must get all reads.
type Position struct {
	Index    uint64 // of the last change of the catalog or of access control
	Replaced uint64 // a restore has replaced the states up to this index
	Mode     string // of access control
	Accepted bool   // the token is valid
	Since    uint64 // the index since which the token has had its permissions
}

// usable is false between a restore and the next change, when an index does not tell which state a replica has.
func (p Position) usable() bool { return p.Index > p.Replaced }

// Replica is the client agent's copy of the catalog.
type Replica interface {
	CatalogIndex() uint64       // 0: it cannot stand in for the leader now
	Advanced() <-chan struct{}  // closed when that changes
	Disturbed() <-chan struct{} // closed when it becomes 0
}

// Client gives leases. All methods may be called from any goroutine.
type Client struct {
	replica Replica
	ask     func(context.Context, Question) (Position, error)

	mu     sync.Mutex          // guards the rest
	next   map[Question]*round // has the key while a round runs; nil: no read waits for another
	last   Position
	lastAt time.Time
}

// round is one question to the leader.
type round struct {
	done     chan struct{}
	position Position
}

// New returns a client that gets the leader's position from ask.
func New(replica Replica, ask func(context.Context, Question) (Position, error)) *Client {
	return &Client{replica: replica, ask: ask, next: map[Question]*round{}}
}

// Lease says that the replica has all that the leader had applied when a read began.
type Lease struct {
	Position
	Disturbed <-chan struct{} // closed when the lease ends

	client   *Client
	question Question
}

// Acquire returns a lease for one read, or nil. Changes take some milliseconds to reach the replica. Only a blocking
// query waits for them, since forwarding is faster.
func (c *Client) Acquire(ctx context.Context, q Question, blocking bool) *Lease {
	disturbed, before := c.replica.Disturbed(), c.replica.CatalogIndex()
	if c.hopeless(before, blocking) {
		return nil
	}
	p := c.position(ctx, q)
	if !p.usable() || !p.Accepted || before > p.Index { // a replica that was ahead may have another history
		return nil
	}
	if c.replica.CatalogIndex() < p.Index && !(blocking && c.catchUp(ctx, p.Index)) {
		return nil
	}
	return &Lease{p, disturbed, c, q}
}

// hopeless reports whether the leader's last position already rules a lease out.
func (c *Client) hopeless(index uint64, blocking bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	behind := !blocking && index < c.last.Index
	return !blocking && index == 0 || (behind || !c.last.usable()) && time.Since(c.lastAt) < memory
}

func (c *Client) catchUp(ctx context.Context, index uint64) bool {
	ctx, cancel := context.WithTimeout(ctx, catchUpLimit)
	defer cancel()
	for {
		advanced := c.replica.Advanced()
		if now := c.replica.CatalogIndex(); now == 0 || now >= index {
			return now != 0
		}
		if !signal.Await(ctx, advanced) {
			return false
		}
	}
}

// position waits for a round that begins after the call: one under way may miss a write that the caller knows of.
func (c *Client) position(ctx context.Context, q Question) Position {
	c.mu.Lock()
	r, running := c.next[q]
	if r == nil {
		r = &round{done: make(chan struct{})}
		c.next[q] = r
	}
	c.mu.Unlock()
	if !running {
		go c.runRounds(q) // not awaited: it ends within askLimit of the last read
	}
	if !signal.Await(ctx, r.done) {
		return Position{}
	}
	return r.position
}

func (c *Client) runRounds(q Question) {
	for r := c.takeRound(q); r != nil; r = c.takeRound(q) {
		ctx, cancel := context.WithTimeout(context.Background(), askLimit)
		if p, err := c.ask(ctx, q); err == nil {
			r.position = p
		}
		cancel()
		c.mu.Lock()
		c.last, c.lastAt = r.position, time.Now()
		c.mu.Unlock()
		close(r.done)
	}
}

func (c *Client) takeRound(q Question) *round {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.next[q]
	if c.next[q] = nil; r == nil {
		delete(c.next, q)
	}
	return r
}

// Ended reports whether Disturbed is closed.
func (l *Lease) Ended() bool { return signal.Closed(l.Disturbed) }

// Covers reports whether a result with this index may be returned. A follower can pass a change on before the leader
// has applied it, and a later read at the leader must not go back in time.
func (l *Lease) Covers(ctx context.Context, index uint64) bool {
	if index > l.Index {
		p := l.client.position(ctx, l.question)
		if !p.usable() || p.Index < index || p.Replaced >= l.Index || !p.Accepted || p.Since != l.Since {
			return false
		}
	}
	return !l.Ended()
}

// Undone reports whether the leader is known to have restored a snapshot since the lease began.
func (l *Lease) Undone() bool {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	return l.client.last.Replaced >= l.Index
}
