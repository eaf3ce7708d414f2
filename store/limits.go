package store

import (
	"context"
	"errors"
	"net/http"
	"time"

	"golang.org/x/time/rate"

	"berth/internal/logs"
	"berth/store/internal/roster"
	"berth/store/reach"
)

// Limits are for requests from other agents and for this agent's own requests. Zero means no limit.
type Limits struct {
	// Handshake is for both ends; 0: 10 s.
	Handshake    time.Duration `key:"rpc_handshake_timeout" initial:"5s" valid:">0" doc:"TLS handshake timeout on the server port"`
	ConnsPerAddr int           `key:"rpc_max_conns_per_client" initial:"100" valid:"0.." doc:"server port connections per address; 0 is unlimited"`

	ForwardTimeout time.Duration `key:"rpc_client_timeout" initial:"1m" reload:"yes" doc:"timeout of non-blocking forwarded requests"`
	ForwardRate    float64       `key:"rpc_rate" initial:"-1" reload:"yes" doc:"requests per second forwarded to servers; -1 is unlimited"`
	ForwardBurst   int           `key:"rpc_max_burst" initial:"1000" valid:"1.." reload:"yes" doc:"burst size for rpc_rate"`

	// Mode is that of the rates below.
	Mode      string  `key:"request_limits.mode" default:"disabled" valid:"disabled permissive enforcing" reload:"yes" doc:"disabled, permissive (log only) or enforcing"`
	ReadRate  float64 `key:"request_limits.read_rate" initial:"-1" reload:"yes" doc:"requests of that kind per second; -1 is unlimited"`
	WriteRate float64 `key:"request_limits.write_rate" initial:"-1" reload:"yes" doc:"requests of that kind per second; -1 is unlimited"`
}

// Values of Limits.Mode.
const (
	LimitsOff        = "disabled"
	LimitsPermissive = "permissive"
	LimitsEnforcing  = "enforcing"
)

// Texts of refused requests.
const (
	textForwardLimit = "RPC rate limit exceeded"
	textRequestLimit = "rate limit exceeded, try again later or against a different server"
)

// limiter has the limits in force; a reload replaces it.
type limiter struct {
	limits              Limits
	forward             *rate.Limiter
	read, write         *rate.Limiter
	lastRead, lastWrite logs.Every // when a refusal was last logged
}

func newLimiter(l Limits) *limiter {
	g := &limiter{limits: l, forward: newBucket(l.ForwardRate, l.ForwardBurst)}
	if l.Mode == LimitsPermissive || l.Mode == LimitsEnforcing {
		g.read, g.write = newBucket(l.ReadRate, int(l.ReadRate)), newBucket(l.WriteRate, int(l.WriteRate))
	}
	return g
}

// admit tells whether the limits allow a request to run on this server. If not, it has answered the request.
func (s *server) admit(w http.ResponseWriter, r *http.Request) bool {
	g := s.limits.Load()
	b, last, kind := g.write, &g.lastWrite, "write"
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		b, last, kind = g.read, &g.lastRead, "read"
	}
	if b == nil || b.Allow() {
		return true
	}
	if last.Allow(time.Now(), time.Second) {
		s.log.Warn("requests are over their limit", "kind", kind, "rate", float64(b.Limit()), "mode", g.limits.Mode, "path", r.URL.Path)
	}
	if g.limits.Mode != LimitsEnforcing {
		return true
	}
	tooMany(w, textRequestLimit)
	return false
}

func tooMany(w http.ResponseWriter, text string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(http.StatusTooManyRequests)
	_, _ = w.Write([]byte(text)) // the client may have gone
}

var errForwardTimeout = errors.New("rpc error making call: i/o deadline reached: no answer within limits.rpc_client_timeout")

// forwardLimit bounds the wait for the answer to a forwarded request that does not block. Call stop when
// the answer begins.
func (r *router) forwardLimit(ctx context.Context, short bool) (_ context.Context, stop func() bool) {
	limit := r.limits.Load().limits.ForwardTimeout
	if limit <= 0 || !short {
		return ctx, func() bool { return true }
	}
	ctx, cancel := context.WithCancelCause(ctx)
	t := time.AfterFunc(limit, func() { cancel(errForwardTimeout) })
	return ctx, t.Stop
}

// lasting tells whether a request has no time limit.
func lasting(r *http.Request) bool {
	return r.URL.Query().Has("index") || r.URL.Path == "/internal/store/replica" || r.URL.Path == reach.PathRequests ||
		r.URL.Path == roster.Path
}

// PrepareReload checks new limits of requests (all but Handshake and ConnsPerAddr) and new options for raft's snapshots and
// log. apply makes them valid.
func (r *router) PrepareReload(l Limits, c RaftConfig) (apply func(), err error) {
	tune, err := r.role.tune(c)
	if err != nil {
		return nil, err
	}
	return func() {
		r.limits.Store(newLimiter(l))
		tune()
	}, nil
}

// newBucket allows perSecond events a second, and burst at one moment. Without a rate it allows all.
func newBucket(perSecond float64, burst int) *rate.Limiter {
	if perSecond <= 0 {
		return rate.NewLimiter(rate.Inf, 0)
	}
	return rate.NewLimiter(rate.Limit(perSecond), max(1, burst))
}
