package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/store/internal/rpc"
	"berth/store/member"
	"berth/store/reach"
)

// Requests for the agent of a node have a path of their own between agents: one of an older version answers 404 there, and does
// not take the request for its own.
const pathTarget = "/internal/store/agent"

// headerTarget has the target of such a request.
const headerTarget = "X-Berth-Target"

// target is the agent that must answer a request.
type target struct {
	Datacenter, Node string
	Last             bool // the server that gets this passes it on to no other server
}

// findLimit is how long a server looks for the place where an agent waits: that may just change servers.
const findLimit = 1500 * time.Millisecond

// maxTargetBody is the limit for the body of a request for the agent of a node.
const maxTargetBody = maxReplay

// silentError says why the agent of a node does not answer.
type silentError struct{ node, why string }

func (e *silentError) Error() string {
	return fmt.Sprintf("the agent of %q does not answer: %s", e.node, e.why)
}

func (e *silentError) HTTPStatus() int { return http.StatusServiceUnavailable }

// unknownNodeError says that gossip has no agent of that name.
type unknownNodeError string

func (e unknownNodeError) Error() string {
	return fmt.Sprintf("no agent has the name %q: `berth members` lists them; a node that is only registered has none", string(e))
}

func (e unknownNodeError) HTTPStatus() int { return http.StatusNotFound }

var _, _, _ rpc.StatusError = (*silentError)(nil), unknownNodeError(""), (*bodyError)(nil)

// errOlder is the answer of servers that know no requests for other agents.
var errOlder = errors.New("the server that would pass the request on has an older version of berth: upgrade the servers first")

// askTarget has another server answer a request for the agent of a node, or pass it on.
func (p remote) askTarget(w http.ResponseWriter, r *http.Request, to target, via string, body *replay) error {
	text, err := json.Marshal(to)
	if err != nil {
		return err
	}
	r = r.Clone(r.Context())
	r.Header.Set(headerTarget, string(text))
	r.URL.Path = pathTarget + r.URL.Path
	if r.URL.RawPath != "" {
		r.URL.RawPath = pathTarget + r.URL.RawPath
	}
	return p.proxy(w, r, via, body)
}

// older tells whether an answer comes from a server that knows no requests for other agents. The others name themselves.
func older(r *http.Request, resp *http.Response) bool {
	return resp.StatusCode == http.StatusNotFound && resp.Header[rpc.HeaderNode] == nil && strings.HasPrefix(r.URL.Path, pathTarget+"/")
}

// forwardToNode has a server pass on a request for the agent of a node.
func (c *client) forwardToNode(w http.ResponseWriter, r *http.Request, to target) {
	body, err := wholeBody(r)
	if err == nil {
		addrs := c.serversInOrder("")
		err = c.tryEach(addrs, berth.ErrNoServers, func(p remote) error { return p.askTarget(w, r, to, rpc.ViaLAN, body) })
	}
	if err != nil {
		rpc.WriteError(w, err)
	}
}

// forwardToNode has the agent of a node answer a request; false: that agent is this one.
func (s *server) forwardToNode(w http.ResponseWriter, r *http.Request, to target) (answered bool) {
	elsewhere := s.elsewhere(berth.Route{Datacenter: to.Datacenter})
	if !elsewhere && strings.EqualFold(to.Node, s.cfg.NodeName) {
		return !s.admit(w, r)
	}
	body, err := wholeBody(r)
	switch {
	case err != nil:
	case !elsewhere:
		err = s.askNode(w, r, to, body)
	case forwardedBy(r) == rpc.ViaWAN:
		err = berth.ErrNoPath
	default:
		err = s.tryDatacenter(to.Datacenter, func(p remote) error { return p.askTarget(w, r, to, rpc.ViaWAN, body) })
	}
	if err != nil {
		rpc.WriteError(w, err)
	}
	return true
}

// wholeBody reads the body of a request for the agent of a node.
func wholeBody(r *http.Request) (*replay, error) {
	body, err := newReplay(r)
	if err == nil && !body.whole {
		err = &bodyError{&berth.InvalidError{Status: http.StatusRequestEntityTooLarge, Text: fmt.Sprintf("a request for another agent has a body of %d bytes at most", maxTargetBody)}}
	}
	return body, err
}

// askNode finds the agent of a node in this datacenter and has it answer.
func (s *server) askNode(w http.ResponseWriter, r *http.Request, to target, body *replay) error {
	m, err := s.agentOf(to.Node)
	if err != nil {
		return err
	}
	addr := ""
	if srv, ok := member.ParseServer(m); ok {
		addr = srv.Addr
	} else if addr = s.whereWaits(r.Context(), to); addr == s.self.Addr {
		return s.askHere(w, r, to, body)
	}
	if addr == "" || to.Last {
		return &silentError{to.Node, "it waits for requests at no server, as agents of older versions do"}
	}
	to.Last = true
	if err = (remote{router: s.router, addr: addr}).askTarget(w, r, to, cmp.Or(forwardedBy(r), rpc.ViaLAN), body); errors.Is(err, rpc.ErrRetry) {
		err = &silentError{to.Node, "the server at " + addr + " cannot be reached"}
	}
	return err
}

// agentOf finds the living agent of a node.
func (s *server) agentOf(node string) (berth.Member, error) {
	m, known := s.directory.Indexed().ByName[strings.ToLower(node)]
	switch {
	case !known:
		return m, unknownNodeError(node)
	case m.Status != berth.MemberAlive:
		return m, &silentError{node, fmt.Sprintf("its status is %q, see `berth members`", m.Status)}
	}
	return m, nil
}

// whereWaits returns the address of the server at which a client agent waits for requests, "" if there is none.
func (s *server) whereWaits(ctx context.Context, to target) string {
	if s.agents.Has(to.Node) {
		return s.self.Addr
	}
	ctx, cancel := context.WithTimeout(ctx, findLimit)
	defer cancel()
	var g sync.WaitGroup
	var at atomic.Pointer[string]
	g.Go(func() {
		if s.agents.Await(ctx, to.Node) {
			at.Store(&s.self.Addr)
			cancel()
		}
	})
	for _, addr := range s.directory.AliveServers() {
		if to.Last || addr == s.self.Addr {
			continue
		}
		g.Go(func() {
			var waits bool
			err := s.rpc.CallJSON(ctx, http.MethodGet, addr, "/internal/store/waits?node="+url.QueryEscape(to.Node), nil, &waits, findLimit)
			if err == nil && waits && at.CompareAndSwap(nil, &addr) {
				cancel()
			}
		})
	}
	g.Wait()
	if found := at.Load(); found != nil {
		return *found
	}
	return ""
}

// askHere has a client agent that waits at this server answer.
func (s *server) askHere(w http.ResponseWriter, r *http.Request, to target, body *replay) error {
	ctx, stopTimer := s.forwardLimit(r.Context(), !lasting(r))
	defer stopTimer()
	r = r.Clone(ctx)
	r.Header.Set(headerTarget, to.Node)
	if s.credentials.Roster().Enforced() {
		withholdToken(r)
	}
	resp, err := s.agents.Ask(to.Node, r, body.kept)
	if errors.Is(err, reach.ErrNotTaken) || errors.Is(err, reach.ErrGone) {
		return &silentError{to.Node, err.Error()}
	}
	if err != nil {
		return err
	}
	copyAnswer(w, resp)
	return nil
}

// serveTarget answers a request that another agent sent on its way to the agent of a node. api is this agent's own.
func (p localPeer) serveTarget(w http.ResponseWriter, r *http.Request, api http.Handler) {
	var to target
	if err := json.Unmarshal([]byte(r.Header.Get(headerTarget)), &to); err != nil || to.Node == "" {
		http.Error(w, "the request does not say which agent must answer", http.StatusBadRequest)
		return
	}
	w.Header().Set(rpc.HeaderNode, p.cfg.NodeName)
	if !p.forwardToNode(w, r, to) {
		api.ServeHTTP(w, r)
	}
}

// serveWaits tells whether a client agent waits for requests here. It gives the agent time to come.
func (p localPeer) serveWaits(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), findLimit)
	defer cancel()
	rpc.WriteJSON(w, p.agents.Await(ctx, r.URL.Query().Get("node")))
}
