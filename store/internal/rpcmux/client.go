package rpcmux

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"berth/internal/signal"
)

const (
	idleTicks = 5 // then a client closes its connection
	maxCalls  = 4096
)

// ErrNotSent means that the server has not run a request and never will.
var ErrNotSent = errors.New("the express connection does not take this request")

var errAborted = errors.New("the server broke the response off")

// Client is the end of a connection that sends requests. All methods may be called from any goroutine.
type Client struct {
	*link

	mu      sync.Mutex // guards the rest
	calls   map[uint64]*call
	last    uint64 // number of the last call
	idle    int    // ticks since then
	retired bool
	scratch []byte
}

// NewClient waits for the server's greeting. The connection lasts until ctx ends, at the longest. Call Run next.
func NewClient(ctx context.Context, conn net.Conn, limit time.Duration) (*Client, error) {
	c := &Client{link: newLink(ctx, conn), calls: map[uint64]*call{}}
	_ = conn.SetReadDeadline(time.Now().Add(limit)) // if that fails, so does the read
	f, err := readFrame(c.in, 0)
	if err == nil && f.kind != kindPing {
		err = errProtocol
	}
	if err = cmp.Or(err, conn.SetReadDeadline(time.Time{})); err != nil {
		c.fail(err)
		return nil, err
	}
	return c, nil
}

// Run returns when the connection has broken, or was closed for lack of use.
func (c *Client) Run() {
	c.run(maxPayload, c.take, c.closeIfIdle)
	// Not wrapped: io.EOF would make a response look complete, and context.Canceled as if its caller had gone.
	c.endCallsAfter(0, fmt.Errorf("connection lost: %v", context.Cause(c.ctx)))
}

// Retire refuses later requests. The connection closes after those that run.
func (c *Client) Retire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.retired = true
}

func (c *Client) closeIfIdle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.idle++; len(c.calls) == 0 && (c.retired || c.idle > idleTicks) {
		c.fail(net.ErrClosed)
	}
}

// endCallsAfter retires the connection, and fails the calls with higher numbers.
func (c *Client) endCallsAfter(number uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.retired = true
	for _, k := range c.calls {
		if k.number > number {
			k.end(err)
		}
	}
}

func (c *Client) take(f frame) error {
	if f.kind == kindGoAway {
		c.endCallsAfter(f.call, ErrNotSent)
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch k := c.calls[f.call]; {
	case k == nil: // a ping, or the caller has given up
	case f.kind == kindCancel:
		k.end(errAborted)
	case f.kind != kindPiece && f.kind != kindLast, len(k.pieces) > window:
		return errProtocol
	case f.kind == kindLast:
		k.pieces = append(k.pieces, f.payload)
		k.end(io.EOF)
	default:
		k.pieces = append(k.pieces, f.payload)
		signal.Wake(k.news)
	}
	return nil
}

// RoundTrip sends a request with this body, and returns when the response begins. It does not read req.Body.
func (c *Client) RoundTrip(req *http.Request, body []byte) (*http.Response, error) {
	k := &call{client: c, ctx: req.Context(), news: make(chan struct{}, 1)}
	if len(body) > maxRequest || req.Method == http.MethodHead || k.ctx.Err() != nil || !c.start(k, req, body) {
		return nil, ErrNotSent
	}
	resp, err := k.response()
	if err != nil {
		_ = k.Close()
	}
	return resp, err
}

// start numbers a call and queues its request, in one step, so that the server sees rising numbers.
func (c *Client) start(k *call, req *http.Request, body []byte) bool {
	uri := req.URL.RequestURI()
	c.mu.Lock()
	defer c.mu.Unlock()
	// After a missing ping the peer may have gone, and a write would have an unknown outcome.
	if c.retired || c.ctx.Err() != nil || c.quiet.Load() > 2 || len(c.calls) >= maxCalls || c.full() {
		return false
	}
	message := append(appendHead(c.scratch[:0], req.Header, req.Method, uri, req.Host), body...)
	if len(message) > maxRequest {
		return false
	}
	c.last++
	k.number, c.calls[c.last], c.idle, c.scratch = c.last, k, 0, message
	c.send(frame{kindRequest, k.number, message})
	return true
}

// call is a request at the client, and the body of its response.
type call struct {
	client *Client
	ctx    context.Context
	number uint64
	news   chan struct{} // 1 slot
	unread []byte        // of the current piece

	// The client's lock guards these.
	pieces [][]byte
	err    error // follows the pieces; io.EOF after the last one
}

// end needs the client's lock.
func (k *call) end(err error) {
	k.err = err
	delete(k.client.calls, k.number)
	signal.Wake(k.news)
}

// next waits for a piece, and reports whether it is the last.
func (k *call) next() (piece []byte, last bool, err error) {
	for {
		k.client.mu.Lock()
		pieces, err := k.pieces, k.err
		if len(pieces) > 0 {
			k.pieces = pieces[1:]
		}
		k.client.mu.Unlock()
		switch {
		case len(pieces) > 0 && err == nil:
			k.client.send(frame{kind: kindCredit, call: k.number})
			return pieces[0], false, nil
		case len(pieces) > 0:
			return pieces[0], len(pieces) == 1 && err == io.EOF, nil
		case err != nil:
			return nil, false, err
		case !signal.Await(k.ctx, k.news):
			return nil, false, k.ctx.Err()
		}
	}
}

func (k *call) response() (*http.Response, error) {
	piece, whole, err := k.next()
	if err != nil {
		return nil, err
	}
	first, header, body, err := parseMessage(piece, 1)
	if err != nil {
		return nil, err
	}
	k.unread = body
	resp := &http.Response{Status: first[0], Header: header, Body: k, ContentLength: -1}
	if resp.StatusCode, _ = strconv.Atoi(first[0]); resp.StatusCode < 200 || resp.StatusCode > 999 {
		return nil, errProtocol
	}
	if whole {
		resp.ContentLength = int64(len(body))
	}
	return resp, nil
}

func (k *call) Read(p []byte) (n int, err error) {
	for len(k.unread) == 0 {
		if k.unread, _, err = k.next(); err != nil {
			return 0, err
		}
	}
	n = copy(p, k.unread)
	k.unread = k.unread[n:]
	return n, nil
}

// Close cancels the request at the server, unless the response is complete.
func (k *call) Close() error {
	k.client.mu.Lock()
	defer k.client.mu.Unlock()
	if k.err == nil {
		k.end(http.ErrBodyReadAfterClose)
		k.client.send(frame{kind: kindCancel, call: k.number})
	}
	return nil
}
