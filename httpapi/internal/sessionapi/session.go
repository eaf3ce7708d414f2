package sessionapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/apitypes"
)

const (
	defaultLockDelay = 15 * time.Second
	maxSessionTTL    = 24 * time.Hour
)

// Prepare sets the session's node, which is by default that of the agent that was asked.
func (h *Handlers) Prepare(c *web.Call, _ *berth.Route) error {
	if !c.Local {
		return nil
	}
	if c.Datacenter != "" {
		if !h.cfg.Server {
			return berth.Rejected("cross datacenter lock must be created at server agent")
		}
		return nil
	}
	var body apitypes.SessionRequest
	if err := c.DecodeLax(&body); err != nil {
		return err
	}
	if body.Node == "" {
		body.Node = h.cfg.NodeName
	}
	raw, err := json.Marshal(body)
	if err != nil {
		return err
	}
	c.SetBody(raw)
	return nil
}

// Create answers PUT /v1/session/create.
func (h *Handlers) Create(c *web.Call) (any, error) {
	var body apitypes.SessionRequest
	if err := c.DecodeLax(&body); err != nil {
		return nil, err
	}
	s := &berth.Session{Name: body.Name, Node: body.Node, LockDelay: int64(defaultLockDelay), Behavior: body.Behavior, TTL: body.TTL,
		NodeChecks: body.NodeChecks, ServiceChecks: body.ServiceChecks}
	if s.Node == "" {
		s.Node = h.cfg.NodeName
	}
	if body.LockDelay != nil {
		s.LockDelay = int64(*body.LockDelay)
	}
	if s.Behavior == "" {
		s.Behavior = berth.SessionRelease
	}
	if s.NodeChecks == nil {
		s.NodeChecks = body.Checks
	}
	if s.NodeChecks == nil {
		s.NodeChecks = []string{berth.NodeHealthCheckID}
	}
	if lease := c.Form.Get("lease"); lease != "" { // The body is then for leaders that do not end leases.
		s.TTL, s.Behavior = lease, berth.SessionRelease
	}
	if err := c.May(acl.Session, acl.Write, s.Node); err != nil {
		return nil, err
	}
	if err := h.checkSession(c, s); err != nil {
		return nil, err
	}
	id, err := h.cfg.Store.SessionCreate(c.Ctx, s)
	if err != nil {
		return nil, err
	}
	return apitypes.Created{ID: id}, nil
}

func (h *Handlers) checkSession(c *web.Call, s *berth.Session) error {
	if s.Behavior != berth.SessionRelease && s.Behavior != berth.SessionDelete {
		return berth.Rejected(fmt.Sprintf("Invalid Behavior setting '%s'", s.Behavior))
	}
	if s.LockDelay < 0 {
		return berth.Rejected(fmt.Sprintf("Invalid lock delay %v, must not be negative", time.Duration(s.LockDelay)))
	}
	if s.TTL == "" {
		return nil
	}
	ttl, err := time.ParseDuration(s.TTL)
	if err != nil {
		return berth.Rejected(fmt.Sprintf("Session TTL '%s' invalid: %v", s.TTL, err))
	}
	if ttl != 0 && (ttl < h.cfg.SessionTTLMin || ttl > maxSessionTTL) {
		return berth.Rejected(fmt.Sprintf("Invalid Session TTL '%d', must be between [%v=%v]", ttl, h.cfg.SessionTTLMin, maxSessionTTL))
	}
	return nil
}

// mayEndSession judges a renewal or the end of the session in the path.
func (h *Handlers) mayEndSession(c *web.Call) error {
	s, _, err := h.cfg.Store.Session(c.Ctx, c.Tail, berth.QueryOptions{})
	if err != nil {
		return err
	}
	if s == nil {
		return berth.ErrSessionNotFound
	}
	return c.May(acl.Session, acl.Write, s.Node)
}

// Destroy answers PUT /v1/session/destroy/<id>.
func (h *Handlers) Destroy(c *web.Call) (any, error) {
	err := h.mayEndSession(c)
	if err == nil {
		err = h.cfg.Store.SessionDestroy(c.Ctx, c.Tail)
	}
	if err != nil && !errors.Is(err, berth.ErrSessionNotFound) {
		return nil, err
	}
	return true, nil
}

// Renew answers PUT /v1/session/renew/<id>.
func (h *Handlers) Renew(c *web.Call) (any, error) {
	err := h.mayEndSession(c)
	var s *berth.Session
	if err == nil {
		s, err = h.cfg.Store.SessionRenew(c.Ctx, c.Tail)
	}
	if errors.Is(err, berth.ErrSessionNotFound) || err == nil && s == nil {
		return nil, web.StatusError(http.StatusNotFound, fmt.Sprintf("Session id '%s' not found", c.Tail))
	}
	if err != nil {
		return nil, err
	}
	return []*berth.Session{s}, nil
}

// Info answers GET /v1/session/info/<id>.
func (h *Handlers) Info(c *web.Call) (any, error) {
	s, err := web.ReadBy(c, h.cfg.Store.Session, c.Tail)
	if err != nil {
		return nil, err
	}
	if s == nil {
		return []*berth.Session{}, nil
	}
	return web.List(visibleSessions(c, []*berth.Session{s})), nil
}

// Node answers GET /v1/session/node/<node>.
func (h *Handlers) Node(c *web.Call) (any, error) {
	return h.sessionsOf(c, c.Tail)
}

// List answers GET /v1/session/list.
func (h *Handlers) List(c *web.Call) (any, error) { return h.sessionsOf(c, "") }

func (h *Handlers) sessionsOf(c *web.Call, node string) (any, error) {
	filter, err := web.NewFilter[berth.Session](c)
	if err != nil {
		return nil, err
	}
	sessions, err := web.ReadBy(c, h.cfg.Store.Sessions, node)
	if err != nil {
		return nil, err
	}
	return filter.Apply(visibleSessions(c, sessions))
}

func visibleSessions(c *web.Call, all []*berth.Session) []*berth.Session {
	return web.Visible(c, all, func(s *berth.Session) bool { return c.Reads(acl.Session, s.Node) })
}
