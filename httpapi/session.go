package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"berth"
	"berth/internal/acl"
)

const (
	defaultLockDelay = 15 * time.Second
	maxSessionTTL    = 24 * time.Hour
	maxDelaySeconds  = 1000 // a lock delay below this number is in seconds, others are in nanoseconds
)

// lockDelay is a duration that clients send as a string, in seconds or in nanoseconds.
type lockDelay time.Duration

// UnmarshalJSON reads all three forms.
func (d *lockDelay) UnmarshalJSON(b []byte) error {
	if string(b) == `""` { // berth.Duration would read this as 0
		return errors.New("LockDelay is empty")
	}
	var v berth.Duration
	if err := json.Unmarshal(b, &v); err != nil {
		return err
	}
	if len(b) > 0 && b[0] != '"' && v.D() < maxDelaySeconds {
		v *= berth.Duration(time.Second)
	}
	*d = lockDelay(v)
	return nil
}

// MarshalJSON writes a string, the only form with one meaning.
func (d lockDelay) MarshalJSON() ([]byte, error) { return json.Marshal(time.Duration(d).String()) }

// sessionBody is a session as clients send it.
type sessionBody struct {
	Name          string
	Node          string
	LockDelay     *lockDelay
	Behavior      string
	TTL           string
	NodeChecks    []string
	ServiceChecks []berth.SessionServiceCheck
	Checks        []string `json:",omitzero"` // old name of NodeChecks
}

// prepareSession sets the session's node, which is by default that of the agent that was asked.
func prepareSession(c *call, _ *berth.Route) error {
	if !c.local {
		return nil
	}
	if c.dc != "" {
		if !c.s.cfg.Self.Server {
			return berth.Rejected("cross datacenter lock must be created at server agent")
		}
		return nil
	}
	var body sessionBody
	if err := c.decodeLax(&body); err != nil {
		return err
	}
	if body.Node == "" {
		body.Node = c.s.cfg.Self.NodeName
	}
	raw, err := json.Marshal(body)
	if err != nil {
		return err
	}
	c.setBody(raw)
	return nil
}

// sessionCreate answers PUT /v1/session/create.
func sessionCreate(c *call) (any, error) {
	var body sessionBody
	if err := c.decodeLax(&body); err != nil {
		return nil, err
	}
	s := &berth.Session{Name: body.Name, Node: body.Node, LockDelay: int64(defaultLockDelay), Behavior: body.Behavior, TTL: body.TTL,
		NodeChecks: body.NodeChecks, ServiceChecks: body.ServiceChecks}
	if s.Node == "" {
		s.Node = c.s.cfg.Self.NodeName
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
	if err := c.may(acl.Session, acl.Write, s.Node); err != nil {
		return nil, err
	}
	if err := checkSession(c, s); err != nil {
		return nil, err
	}
	id, err := c.s.cfg.Store.SessionCreate(c.ctx, s)
	if err != nil {
		return nil, err
	}
	return struct{ ID string }{id}, nil
}

func checkSession(c *call, s *berth.Session) error {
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
	if ttl != 0 && (ttl < c.s.cfg.SessionTTLMin || ttl > maxSessionTTL) {
		return berth.Rejected(fmt.Sprintf("Invalid Session TTL '%d', must be between [%v=%v]", ttl, c.s.cfg.SessionTTLMin, maxSessionTTL))
	}
	return nil
}

// mayEndSession judges a renewal or the end of the session in the path.
func mayEndSession(c *call) error {
	s, _, err := c.s.cfg.Store.Session(c.ctx, c.tail, berth.QueryOptions{})
	if err != nil {
		return err
	}
	if s == nil {
		return berth.ErrSessionNotFound
	}
	return c.may(acl.Session, acl.Write, s.Node)
}

// sessionDestroy answers PUT /v1/session/destroy/<id>.
func sessionDestroy(c *call) (any, error) {
	err := mayEndSession(c)
	if err == nil {
		err = c.s.cfg.Store.SessionDestroy(c.ctx, c.tail)
	}
	if err != nil && !errors.Is(err, berth.ErrSessionNotFound) {
		return nil, err
	}
	return true, nil
}

// sessionRenew answers PUT /v1/session/renew/<id>.
func sessionRenew(c *call) (any, error) {
	err := mayEndSession(c)
	var s *berth.Session
	if err == nil {
		s, err = c.s.cfg.Store.SessionRenew(c.ctx, c.tail)
	}
	if errors.Is(err, berth.ErrSessionNotFound) || err == nil && s == nil {
		return nil, httpError(http.StatusNotFound, fmt.Sprintf("Session id '%s' not found", c.tail))
	}
	if err != nil {
		return nil, err
	}
	return []*berth.Session{s}, nil
}

// sessionInfo answers GET /v1/session/info/<id>.
func sessionInfo(c *call) (any, error) {
	s, err := readBy(c, c.s.cfg.Store.Session, c.tail)
	if err != nil {
		return nil, err
	}
	if s == nil {
		return []*berth.Session{}, nil
	}
	return list(visible(c, []*berth.Session{s}, c.readsSession)), nil
}

// sessionNode answers GET /v1/session/node/<node>.
func sessionNode(c *call) (any, error) {
	return sessionsOf(c, c.tail)
}

// sessionList answers GET /v1/session/list.
func sessionList(c *call) (any, error) { return sessionsOf(c, "") }

func sessionsOf(c *call, node string) (any, error) {
	filter, err := newFilter[berth.Session](c)
	if err != nil {
		return nil, err
	}
	sessions, err := readBy(c, c.s.cfg.Store.Sessions, node)
	if err != nil {
		return nil, err
	}
	return filter.apply(visible(c, sessions, c.readsSession))
}

func (c *call) readsSession(s *berth.Session) bool { return c.reads(acl.Session, s.Node) }
