// Package reach brings requests of the API to client agents, which have no port. Each of them keeps one request open at a
// server (Answer), which answers it with a stream of requests for that agent (Agents). The stream has requests as HTTP/1.1
// writes them, and the agent sends each answer back in the same form.
package reach

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/signal"
)

// Paths at the server port.
const (
	PathRequests = "/internal/store/requests" // GET: the stream of requests for the agent that asks
	PathAnswer   = "/internal/store/answer"   // POST: the answer to one of them
)

const (
	headerNode = "X-Berth-Node"    // of the agent that asks for its requests
	headerID   = "X-Berth-Request" // of a request on the stream
)

const (
	maxAnswer = 32 << 20 // body of an agent's answer
	maxHeader = 1 << 20
)

// takeLimit is how long an agent may need to take a request, and to send an answer after its stream has ended.
const takeLimit = 1500 * time.Millisecond

// ErrNotTaken says that the agent has not received the request.
var ErrNotTaken = errors.New("it does not take requests")

// ErrGone says that the agent had received the request and then disconnected.
var ErrGone = errors.New("it went away while it ran the request")

// Agents are the client agents that wait for requests at this server. The zero value is ready. All methods may be called from
// any goroutine.
type Agents struct {
	changed signal.Broadcast // an agent came

	mu      sync.Mutex // guards all below
	streams map[string]*stream
	answers map[uint64]chan *http.Response // by ID of the request
	closed  bool
}

// stream brings requests to one agent.
type stream struct {
	requests chan *http.Request
	ctx      context.Context // ends with the stream
	end      context.CancelFunc
}

// Close sends all agents to other servers. Answers are still taken.
func (a *Agents) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	for _, s := range a.streams {
		s.end()
	}
}

// ServeRequests keeps an agent's request open, and writes the requests for that agent as they come.
func (a *Agents) ServeRequests(w http.ResponseWriter, r *http.Request) {
	s := &stream{requests: make(chan *http.Request)}
	s.ctx, s.end = context.WithCancel(r.Context())
	defer s.end()
	node := strings.ToLower(r.Header.Get(headerNode))
	if !a.enter(node, s) {
		http.Error(w, berth.ErrClosed.Error(), http.StatusServiceUnavailable)
		return
	}
	defer a.leave(node, s)
	out := http.NewResponseController(w)
	w.WriteHeader(http.StatusOK)
	for err := out.Flush(); err == nil; err = out.Flush() {
		select {
		case <-s.ctx.Done():
			return
		case req := <-s.requests:
			if req.Write(w) != nil {
				return
			}
		}
	}
}

// enter adds an agent's stream. An older one of the same agent ends: the agent has given it up.
func (a *Agents) enter(node string, s *stream) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed || node == "" {
		return false
	}
	if old := a.streams[node]; old != nil {
		old.end()
	}
	if a.streams == nil {
		a.streams = map[string]*stream{}
	}
	a.streams[node] = s
	a.changed.Fire()
	return true
}

func (a *Agents) leave(node string, s *stream) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.streams[node] == s {
		delete(a.streams, node)
	}
}

func (a *Agents) find(node string) *stream {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.streams[strings.ToLower(node)]
}

// Has tells whether the agent of a node waits here.
func (a *Agents) Has(node string) bool { return a.find(node) != nil }

// Await waits until the agent of a node waits here. It returns false when ctx ends before that.
func (a *Agents) Await(ctx context.Context, node string) bool {
	for {
		changed := a.changed.Wait()
		if a.Has(node) {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
	}
}

// Ask has the agent of a node answer a request with this body. When the error is ErrNotTaken, nothing has been done.
func (a *Agents) Ask(node string, r *http.Request, body []byte) (*http.Response, error) {
	s := a.find(node)
	if s == nil {
		return nil, ErrNotTaken
	}
	id, answer := a.expect()
	defer a.forget(id)
	req := &http.Request{Method: r.Method, URL: r.URL, Host: "berth", Header: r.Header.Clone(), Body: http.NoBody}
	req.Header.Set(headerID, strconv.FormatUint(id, 10))
	if len(body) > 0 {
		req.Body, req.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	}
	limit := time.NewTimer(takeLimit)
	defer limit.Stop()
	select {
	case s.requests <- req:
	case <-s.ctx.Done():
		return nil, ErrNotTaken
	case <-limit.C:
		return nil, ErrNotTaken
	case <-r.Context().Done():
		return nil, context.Cause(r.Context())
	}
	select {
	case resp := <-answer:
		return resp, nil
	case <-r.Context().Done():
		return nil, context.Cause(r.Context())
	case <-s.ctx.Done(): // the agent may have gone to another server, and still answers here
	}
	limit.Reset(takeLimit)
	select {
	case resp := <-answer:
		return resp, nil
	case <-r.Context().Done():
		return nil, context.Cause(r.Context())
	case <-limit.C:
		return nil, ErrGone
	}
}

// expect gives a request its ID, and a channel for the answer.
func (a *Agents) expect() (id uint64, answer chan *http.Response) {
	answer = make(chan *http.Response, 1)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.answers == nil {
		a.answers = map[uint64]chan *http.Response{}
	}
	var random [8]byte // so that no agent can answer for another
	_, _ = rand.Read(random[:])
	id = binary.BigEndian.Uint64(random[:])
	a.answers[id] = answer
	return id, answer
}

func (a *Agents) forget(id uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.answers, id)
}

// ServeAnswer takes an agent's answer to a request.
func (a *Agents) ServeAnswer(w http.ResponseWriter, r *http.Request) {
	id, _ := strconv.ParseUint(r.Header.Get(headerID), 10, 64) // 0: none
	a.mu.Lock()
	answer := a.answers[id]
	delete(a.answers, id) // the first answer counts
	a.mu.Unlock()
	if answer == nil {
		return // the request has ended
	}
	resp, err := http.ReadResponse(bufio.NewReader(http.MaxBytesReader(w, r.Body, maxHeader+maxAnswer)), nil)
	var body []byte
	if err == nil {
		body, err = io.ReadAll(resp.Body)
	}
	if err != nil {
		text := "the agent's answer cannot be read: " + err.Error()
		http.Error(w, text, http.StatusBadRequest)
		resp, body = failure(http.StatusBadGateway, text), []byte(text)
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	answer <- resp
}

// failure is the head of an answer that says why there is no other one.
func failure(status int, text string) *http.Response {
	return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {"text/plain; charset=utf-8"}}, ContentLength: int64(len(text)), Body: io.NopCloser(strings.NewReader(text))}
}
