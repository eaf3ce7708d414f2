package transport

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
)

// connsPerPeer is how many HTTP/2 connections there can be to one peer: more than one, so that small answers need not wait
// for large ones.
const connsPerPeer = 2

// notSentError is an error from before anything of the request was sent.
type notSentError struct{ Err error }

func (e *notSentError) Error() string { return e.Err.Error() }

func (e *notSentError) Unwrap() error { return e.Err }

// NotSent is whether the peer surely got nothing of the request, so that any request may be sent again.
func NotSent(err error) bool {
	var ns *notSentError
	return errors.As(err, &ns)
}

// pool has the HTTP/2 connections to other agents' ports.
type pool struct {
	t *Transport

	lanes    sync.WaitGroup // the goroutines of express connections
	renewals atomic.Uint64

	mu     sync.Mutex // guards peers, closed
	peers  map[string]*peer
	closed bool
}

type peer struct {
	next   atomic.Uint32
	slots  [connsPerPeer]slot
	lane   lane
	ctx    context.Context // of the lane
	cancel context.CancelCauseFunc
}

// nextSlot prefers the first that is not in use, since each open connection costs pings. Each retry begins one further.
func (pr *peer) nextSlot(retries int) *slot {
	for i := range pr.slots {
		s := &pr.slots[(i+retries)%connsPerPeer]
		if cc := s.cc.Load(); len(s.dial) == 0 && (cc == nil || cc.InFlight() == 0) {
			return s
		}
	}
	return &pr.slots[pr.next.Add(1)%connsPerPeer]
}

// slot is one connection. dial is held while it is opened, so that requests at the same time share it, or its failure.
type slot struct {
	dial    chan struct{} // 1 slot
	cc      atomic.Pointer[clientConn]
	failure atomic.Pointer[error] // of the last dial that has failed
}

// RoundTrip sends req to the port in its URL and returns when the header of the response is there. A request that the
// peer has turned away is sent again, at last on a new connection. For errors see NotSent.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	for retries := 0; ; retries++ {
		cc, err := t.pool.conn(req.Context(), req.URL.Host, retries)
		if err != nil {
			return nil, &notSentError{err}
		}
		resp, err := cc.send(req)
		if err == nil || !turnedAway(err) || retries == connsPerPeer {
			return resp, err
		}
		if req = rewound(req); req == nil {
			return nil, err
		}
	}
}

// rewound returns req with its body at the start, or nil if that cannot be read again.
func rewound(req *http.Request) *http.Request {
	if req.Body == nil || req.Body == http.NoBody {
		return req
	}
	if req.GetBody == nil {
		return nil
	}
	body, err := req.GetBody()
	if err != nil {
		return nil
	}
	again := *req
	again.Body = body
	return &again
}

// Forget closes the HTTP/2 and express connections to addr. It is for peers that have failed: requests to them end with an error at
// once.
func (t *Transport) Forget(addr string) {
	p := t.pool
	p.mu.Lock()
	pr := p.peers[addr]
	delete(p.peers, addr)
	p.mu.Unlock()
	if pr != nil {
		pr.close()
	}
}

func (p *peer) close() {
	p.cancel(errors.New("the peer has failed or left, or this agent stops"))
	for i := range p.slots {
		if cc := p.slots[i].cc.Swap(nil); cc != nil {
			cc.Close()
		}
	}
}

// renew makes later requests use new connections in place of the stale ones.
func (p *pool) renew(stale []*trackedConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.renewals.Add(1)
	for _, pr := range p.peers {
		if conn := pr.lane.conn.Load(); conn != nil && slices.Contains(stale, conn.over) {
			conn.Retire()
		}
		for i := range pr.slots {
			s := &pr.slots[i]
			if cc := s.cc.Load(); cc != nil && slices.Contains(stale, cc.over) && s.cc.CompareAndSwap(cc, nil) {
				cc.retire()
			}
		}
	}
}

// conn returns a connection with a place reserved for one request.
func (p *pool) conn(ctx context.Context, addr string, retries int) (*clientConn, error) {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return nil, http.ErrServerClosed
	}
	pr := p.peers[addr]
	if pr == nil {
		pr = &peer{}
		pr.ctx, pr.cancel = context.WithCancelCause(context.Background())
		for i := range pr.slots {
			pr.slots[i].dial = make(chan struct{}, 1)
		}
		p.peers[addr] = pr
	}
	p.mu.Unlock()
	s := pr.nextSlot(retries)
	if cc := s.cc.Load(); cc != nil && cc.reserve() {
		return cc, nil
	}
	earlier := s.failure.Load()
	select {
	case s.dial <- struct{}{}:
		defer func() { <-s.dial }()
	case <-ctx.Done(): // another request's dial may take the whole handshake timeout
		return nil, ctx.Err()
	}
	old := s.cc.Load()
	if old != nil && old.reserve() {
		return old, nil
	}
	if failure := s.failure.Load(); failure != earlier {
		return nil, *failure
	}
	conn, over, err := p.t.dial(ctx, addr, protoHTTP)
	if err != nil {
		if ctx.Err() == nil { // else it says nothing about the peer
			s.failure.Store(&err)
		}
		return nil, err
	}
	cc, err := p.t.newClientConn(ctx, addr, conn, over)
	if err != nil {
		conn.Close()
		return nil, err
	}
	s.cc.Store(cc)
	if old != nil {
		old.retire()
	}
	if !cc.reserve() {
		return nil, errors.New("new connection takes no request")
	}
	return cc, nil
}

func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	peers := p.peers
	p.peers = map[string]*peer{}
	p.mu.Unlock()
	for _, pr := range peers {
		pr.close()
	}
}
