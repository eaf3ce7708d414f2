package statusapi

import (
	"context"
	"encoding/json"
	"errors"
	"hash/fnv"
	"net/http"
	"slices"
	"strconv"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/backoff"
	"berth/internal/problems"
)

// Monitor makes the datacenter's list of problems.
type Monitor interface {
	Current(context.Context) (problems.Result, error)
	Dismiss(context.Context, problems.Problem) error
}

// leaderChangeWait is how long a request waits for a new leader to know its servers.
const leaderChangeWait = 3 * time.Second

// Problems answers GET /v1/health/problems. The index is a hash of the response, so a client
// waits for another index, not for a larger one, and a hidden problem does not change it.
func (h *Handlers) Problems(c *web.Call) (any, error) {
	known, limit, err := c.IndexAndWait()
	if err != nil {
		return nil, err
	}
	deadline := c.Began.Add(web.Jittered(limit))
	for {
		all, err := h.problems(c)
		if err != nil {
			return nil, err
		}
		list := h.readableProblems(c, all.Problems)
		if !c.Form.Has("advice") { // released clients take any problem for a failure
			list = slices.DeleteFunc(slices.Clone(list), func(p problems.Problem) bool { return !p.FailsDoctor() })
		}
		index := problemsIndex(list)
		pause := time.Until(deadline)
		if index != known || pause <= 0 || all.Wait(c.Ctx, pause) != nil || h.leaderMoved(c) {
			c.Writer.Header().Set("X-Consul-Index", strconv.FormatUint(index, 10))
			return list, nil
		}
		if err := c.ResolveToken(); err != nil { // the token may have changed meanwhile
			return nil, err
		}
	}
}

// leaderMoved reports whether a waiting client has to ask again, to reach the new leader.
func (h *Handlers) leaderMoved(c *web.Call) bool {
	_, err := h.cfg.Monitor.Current(c.Ctx)
	return errors.Is(err, berth.ErrNotLeader)
}

func (h *Handlers) problems(c *web.Call) (problems.Result, error) {
	if h.cfg.Monitor == nil {
		return problems.Result{}, web.StatusError(http.StatusNotFound, "This agent keeps no list of problems")
	}
	for deadline := time.Now().Add(leaderChangeWait); ; {
		result, err := h.cfg.Monitor.Current(c.Ctx)
		if !errors.Is(err, berth.ErrNotLeader) {
			return result, err
		}
		if time.Now().After(deadline) || backoff.Sleep(c.Ctx, problems.Interval/5) != nil {
			return result, web.StatusError(http.StatusServiceUnavailable, "The leader has changed: ask again")
		}
	}
}

// readableProblems removes what the token may not read. The header that says so does not depend
// on the problems: an empty list must not look like a healthy cluster, nor reveal a hidden one.
func (h *Handlers) readableProblems(c *web.Call, all []problems.Problem) []problems.Problem {
	if c.ReadsAll() {
		return web.List(all)
	}
	if !c.Rights.DryRun {
		c.MarkIncomplete()
	}
	hiddenNode := func(node string) bool { return !c.Reads(acl.Node, node) }
	hiddenService := func(name string) bool { return !c.Reads(acl.Service, name) }
	out := []problems.Problem{}
	for _, p := range all {
		p.Down = slices.DeleteFunc(slices.Clone(p.Down), hiddenService)
		p.Services = slices.DeleteFunc(slices.Clone(p.Services), hiddenService)
		switch {
		case readsProblem(c, p):
		case len(p.Down) > 0 && p.Kind == problems.KindServiceDown:
			p = problems.KindServiceDown.New(problems.Problem{Service: p.Down[0], Down: p.Down, Datacenter: p.Datacenter,
				Since: p.Since, Why: "it shares the cause with a service or host that the token may not read"}, p.ID)
		case p.Kind == problems.KindCertificate && h.cfg.Store.Leader() == "":
			// It is this agent's own, which can verify no token. `berth health` tells anybody as much.
			p = p.Kind.New(problems.Problem{What: "This host has no valid host certificate",
				Datacenter: p.Datacenter, Since: p.Since, Why: p.Why, Remedy: p.Remedy})
		default:
			continue
		}
		if slices.ContainsFunc(p.Nodes, hiddenNode) {
			p = p.WithoutNodes()
		}
		out = append(out, p)
	}
	return out
}

func readsProblem(c *web.Call, p problems.Problem) bool {
	switch {
	case p.Node != "" && !c.Reads(acl.Node, p.Node):
		return false
	case p.Service != "":
		return c.Reads(acl.Service, p.Service)
	case p.Container != "": // it may belong to any service
		return c.Rights.DryRun || c.Rights.AllowsAll(acl.Service, acl.Read)
	}
	return true
}

// problemsIndex is never 0, and fits into a JavaScript number.
func problemsIndex(list []problems.Problem) uint64 {
	h := fnv.New64a()
	_ = json.NewEncoder(h).Encode(list) // neither can fail
	return h.Sum64()>>12 | 1
}
