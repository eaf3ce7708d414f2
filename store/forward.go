package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"strings"
	"time"

	"berth"
	"berth/store/internal/rpc"
	"berth/store/transport"
)

// maxReplay is how much of a request's body is kept to send it again.
const maxReplay = 1 << 20

// onPort is in the context of requests that came in on the server port: rpc.HeaderVia counts only there,
// so that a user's header changes nothing.
type onPort struct{}

// beganKey is the context key for berth.Route.Began.
type beganKey struct{}

func forwardedBy(r *http.Request) string {
	if r.Context().Value(onPort{}) == nil {
		return ""
	}
	return r.Header.Get(rpc.HeaderVia)
}

// Forward has a request run where route says. It returns false when that is in this process (nothing has
// been written then, and the body is whole), and true when the request was answered, by
// another agent or with an error. It waits up to the hold timeout for a leader. A server over its limits
// answers with an error.
func (r *router) Forward(w http.ResponseWriter, req *http.Request, route berth.Route) bool {
	if !route.Began.IsZero() {
		req = req.WithContext(context.WithValue(req.Context(), beganKey{}, route.Began))
	}
	return r.role.forward(w, req, route)
}

// fresh tells whether this agent's own state is new enough for a stale read.
func (r *router) fresh(limit time.Duration) bool {
	return r.role.synced() && (limit <= 0 || r.role.lastContact() <= limit)
}

// elsewhere tells whether a request is for another datacenter.
func (r *router) elsewhere(route berth.Route) bool {
	return route.Datacenter != "" && route.Datacenter != r.cfg.Datacenter
}

// pass has the leader, or any server, of this datacenter answer a request; false: this server has become the leader
// meanwhile, and the request runs here.
func (r *router) pass(w http.ResponseWriter, req *http.Request, leader bool) (answered bool) {
	body, err := newReplay(req)
	if err == nil {
		err = r.withServerHolding(req.Context(), leader, len(body.kept), func(_ context.Context, to peer) (err error) {
			answered, err = to.answer(w, req, body)
			return err
		})
	}
	if err != nil {
		rpc.WriteError(w, err)
		return true
	}
	return answered
}

// proxy passes the request on verbatim and copies the answer. rpc.ErrRetry: nothing happened.
func (p remote) proxy(w http.ResponseWriter, r *http.Request, via string, body *replay) error {
	short := body.whole && !lasting(r)
	ctx, stopTimer := p.forwardLimit(r.Context(), short)
	defer stopTimer()
	req, err := http.NewRequestWithContext(ctx, r.Method, "http://"+p.addr+r.URL.RequestURI(), body.reader())
	if err != nil {
		return err
	}
	req.Header = r.Header.Clone()
	for _, h := range []string{"Connection", "Keep-Alive", "Transfer-Encoding", "Upgrade", "Te"} {
		req.Header.Del(h)
	}
	p.addressed(req)
	req.Header.Set(rpc.HeaderVia, via)
	if began, ok := ctx.Value(beganKey{}).(time.Time); ok {
		req.Header.Set(rpc.HeaderWaited, time.Since(began).String())
	}
	req.ContentLength, req.Host = r.ContentLength, r.Host
	// Over a long distance, large responses need the larger window of HTTP/2.
	resp, err := p.send(req, body.kept, short && via != rpc.ViaWAN)
	if err != nil {
		if context.Cause(ctx) == errForwardTimeout { // the very value
			return errForwardTimeout
		}
		return p.proxyError(r, body, err)
	}
	stopTimer() // the answer has begun
	p.links.Record(p.addr, true)
	defer resp.Body.Close()
	if older(r, resp) {
		return errOlder
	}
	resp.Header.Del(rpc.HeaderNode)
	if leader, ok := resp.Header[rpc.HeaderNotLeader]; ok && body.whole {
		p.role.serverGone(p.addr) // a stale read that is too stale there goes to another server
		if via != rpc.ViaWAN {
			p.role.leaderIs(strings.Join(leader, ""))
		}
		return rpc.ErrRetry
	}
	copyAnswer(w, resp)
	return nil
}

// proxyError decides whether a failed request may be sent again: only if nothing was sent, or if the request only reads.
func (p remote) proxyError(r *http.Request, body *replay, err error) error {
	if r.Context().Err() != nil {
		return r.Context().Err()
	}
	p.log.Debug("forwarding failed", "server", p.addr, "path", r.URL.Path, "err", err)
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	if body.whole && (transport.NotSent(err) || reads) {
		p.role.serverGone(p.addr)
		return rpc.ErrRetry
	}
	return &rpcError{p.addr, err}
}

// rpcError is a failure after the request had been sent.
type rpcError struct {
	addr string
	err  error
}

func (e *rpcError) Error() string {
	return "rpc error making call: server " + e.addr + " went away while it ran the request: " + e.err.Error()
}

// Unwrap is the cause.
func (e *rpcError) Unwrap() error { return e.err }

// copyAnswer copies a response. It sends each piece at once if the length is unknown. When the response breaks off, the
// copy must break off too, because a normal end would make the copy look complete.
func copyAnswer(w http.ResponseWriter, resp *http.Response) {
	h := w.Header()
	maps.Copy(h, resp.Header)
	w.WriteHeader(resp.StatusCode)
	rc := http.NewResponseController(w)
	size := int64(32 << 10)
	if resp.ContentLength >= 0 {
		size = min(size, resp.ContentLength+1)
	}
	buf := make([]byte, size)
	for {
		n, err := resp.Body.Read(buf)
		if n > 0 {
			if _, werr := w.Write(buf[:n]); werr != nil {
				return // the client has gone
			}
			if resp.ContentLength < 0 {
				_ = rc.Flush() // not every writer can
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			return
		case err != nil:
			panic(http.ErrAbortHandler)
		}
	}
}

// bodyError says that a request's body could not be read. It has the status of its cause, if any.
type bodyError struct{ error }

// Unwrap is the cause.
func (e *bodyError) Unwrap() error { return e.error }

func (e *bodyError) HTTPStatus() int {
	var cause *berth.InvalidError
	if errors.As(e.error, &cause) {
		return cause.Status
	}
	return http.StatusBadRequest
}

// replay keeps a request's body so that it can be sent more than once.
type replay struct {
	kept  []byte
	rest  io.Reader // of a body that is too long to keep
	whole bool
}

func newReplay(r *http.Request) (*replay, error) {
	if r.Body == nil || r.Body == http.NoBody {
		return &replay{whole: true}, nil
	}
	kept, err := io.ReadAll(io.LimitReader(r.Body, maxReplay+1))
	if err != nil {
		return nil, &bodyError{err}
	}
	if len(kept) <= maxReplay {
		return &replay{kept: kept, whole: true}, nil
	}
	return &replay{kept: kept, rest: r.Body}, nil
}

func (b *replay) reader() io.Reader {
	switch {
	case b.rest != nil:
		return io.MultiReader(bytes.NewReader(b.kept), b.rest)
	case len(b.kept) > 0:
		return bytes.NewReader(b.kept)
	}
	return http.NoBody
}

// restore gives the body back to a request that runs on this agent after all.
func (b *replay) restore(r *http.Request) { r.Body = io.NopCloser(b.reader()) }
