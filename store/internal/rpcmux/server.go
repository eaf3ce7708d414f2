package rpcmux

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"berth/internal/signal"
)

const (
	// maxRunning is above maxCalls, because a write goes on after its client has given up.
	maxRunning = 4 * maxCalls
	// maxIdleWorkers is how many goroutines of a connection wait for requests. A new one must first grow its stack.
	maxIdleWorkers = 128
)

// Proto is the name of the protocol in TLS, and in the requests that handlers get.
const Proto = "berth-express"

// server is the end of a connection that runs requests.
type server struct {
	*link
	handler http.Handler
	log     *slog.Logger
	peer    string

	workers sync.WaitGroup
	work    chan *response // to an idle worker
	idle    atomic.Int32

	mu       sync.Mutex // guards the rest
	running  map[uint64]*response
	last     uint64 // number of the last call that was accepted
	goneAway bool
}

// Serve runs the requests of a connection until that or ctx ends, and waits for their handlers. When goAway is closed,
// the client is told to send further requests another way.
func Serve(ctx context.Context, conn net.Conn, h http.Handler, goAway <-chan struct{}, log *slog.Logger) {
	s := &server{link: newLink(ctx, conn), handler: h, log: log, peer: conn.RemoteAddr().String(),
		work: make(chan *response), running: map[uint64]*response{}}
	s.send(frame{kind: kindPing})
	s.workers.Go(func() {
		if signal.Await(s.ctx, goAway) {
			s.goAway()
		}
	})
	s.run(maxRequest, s.take, func() {})
	close(s.work)
	s.workers.Wait()
}

func (s *server) goAway() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refuseLaterCalls()
}

// refuseLaterCalls needs the lock.
func (s *server) refuseLaterCalls() {
	s.goneAway = true
	s.send(frame{kind: kindGoAway, call: s.last})
}

func (s *server) take(f frame) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch w := s.running[f.call]; {
	case f.kind == kindRequest && !s.goneAway:
		return s.accept(f)
	case f.kind == kindCancel && w != nil:
		w.cancel()
	case f.kind == kindCredit && w != nil:
		w.unread.Add(-1)
		w.credited.Fire()
	}
	return nil
}

// accept starts a request. It needs the lock.
func (s *server) accept(f frame) error {
	if f.call <= s.last {
		return errProtocol
	}
	w := &response{link: s.link, number: f.call, request: f.payload}
	w.ctx, w.cancel = context.WithCancel(s.ctx)
	s.last, s.running[f.call] = f.call, w
	if len(s.running) >= maxRunning {
		s.refuseLaterCalls()
	}
	select {
	case s.work <- w:
	default:
		s.workers.Go(func() { s.worker(w) })
	}
	return nil
}

// worker runs a request, and then further ones.
func (s *server) worker(w *response) {
	scratch := make([]byte, 0, 2<<10) // enough for most responses
	for w != nil {
		w.piece = scratch
		s.serve(w)
		if w = nil; s.idle.Add(1) <= maxIdleWorkers {
			w = <-s.work
		}
		s.idle.Add(-1)
	}
}

func (s *server) serve(w *response) {
	complete := false
	defer func() {
		if p := recover(); p != nil && p != http.ErrAbortHandler {
			s.log.Error("a request of another agent has failed", "peer", s.peer, "err", p, "stack", string(debug.Stack()))
		}
		if !complete && w.ctx.Err() == nil {
			s.send(frame{kind: kindCancel, call: w.number})
		}
		w.cancel()
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.running, w.number)
	}()
	w.header = make(http.Header)
	if r, err := parseRequest(w.ctx, w.request, s.peer); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
	} else {
		s.handler.ServeHTTP(w, r)
	}
	complete = w.flush(kindLast) == nil
}

func parseRequest(ctx context.Context, message []byte, peer string) (*http.Request, error) {
	first, header, body, err := parseMessage(message, 3)
	if err != nil {
		return nil, err
	}
	r := http.Request{
		Method: first[0], RequestURI: first[1], Host: first[2], Header: header,
		Body: http.NoBody, ContentLength: int64(len(body)),
		RemoteAddr: peer, Proto: Proto, ProtoMajor: 2,
	}
	if r.URL, err = url.ParseRequestURI(r.RequestURI); err != nil {
		return nil, err
	}
	if len(body) > 0 {
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	return r.WithContext(ctx), nil
}
