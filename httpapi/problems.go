package httpapi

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
	"berth/internal/acl"
	"berth/internal/backoff"
	"berth/internal/problems"
)

// problemMonitor makes the datacenter's list of problems.
type problemMonitor interface {
	Current(context.Context) (problems.Result, error)
	Dismiss(context.Context, problems.Problem) error
}

// leaderChangeWait is how long a request waits for a new leader to know its servers.
const leaderChangeWait = 3 * time.Second

// healthProblems answers GET /v1/health/problems. The index is a hash of the response, so a client
// waits for another index, not for a larger one, and a hidden problem does not change it.
func healthProblems(c *call) (any, error) {
	known, limit, err := c.indexAndWait()
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(jittered(limit))
	for {
		all, err := c.problems()
		if err != nil {
			return nil, err
		}
		list := c.readableProblems(all.Problems)
		index := problemsIndex(list)
		pause := time.Until(deadline)
		if index != known || pause <= 0 || all.Wait(c.ctx, pause) != nil || c.leaderMoved() {
			c.w.Header().Set("X-Consul-Index", strconv.FormatUint(index, 10))
			return list, nil
		}
		if err := c.resolve(); err != nil { // the token may have changed meanwhile
			return nil, err
		}
	}
}

// leaderMoved reports whether a waiting client has to ask again, to reach the new leader.
func (c *call) leaderMoved() bool {
	_, err := c.s.cfg.Monitor.Current(c.ctx)
	return errors.Is(err, berth.ErrNotLeader)
}

func (c *call) problems() (problems.Result, error) {
	if c.s.cfg.Monitor == nil {
		return problems.Result{}, httpError(http.StatusNotFound, "This agent keeps no list of problems")
	}
	for deadline := time.Now().Add(leaderChangeWait); ; {
		result, err := c.s.cfg.Monitor.Current(c.ctx)
		if !errors.Is(err, berth.ErrNotLeader) {
			return result, err
		}
		if time.Now().After(deadline) || backoff.Sleep(c.ctx, problems.Interval/5) != nil {
			return result, httpError(http.StatusServiceUnavailable, "The leader has changed: ask again")
		}
	}
}

// readableProblems removes what the token may not read. The header that says so does not depend
// on the problems: an empty list must not look like a healthy cluster, nor reveal a hidden one.
func (c *call) readableProblems(all []problems.Problem) []problems.Problem {
	if c.readsAll() {
		return list(all)
	}
	if !c.rights.DryRun {
		c.w.Header()[headerFiltered] = valueTrue
	}
	hiddenNode := func(node string) bool { return !c.reads(acl.Node, node) }
	hiddenService := func(name string) bool { return !c.reads(acl.Service, name) }
	out := []problems.Problem{}
	for _, p := range all {
		switch {
		case c.readsProblem(p):
		case p.Kind == problems.KindCertificate && c.s.cfg.Store.Leader() == "":
			// It is this agent's own, which can verify no token. `berth health` tells anybody as much.
			p = p.Kind.New(problems.Problem{What: "This host has no valid host certificate",
				Datacenter: p.Datacenter, Since: p.Since, Why: p.Why, Remedy: p.Remedy})
		default:
			continue
		}
		p.Down = slices.DeleteFunc(slices.Clone(p.Down), hiddenService)
		if slices.ContainsFunc(p.Nodes, hiddenNode) {
			p.Nodes, p.Why = nil, "the details need node:read"
		}
		out = append(out, p)
	}
	return out
}

func (c *call) readsProblem(p problems.Problem) bool {
	switch {
	case p.Node != "" && !c.reads(acl.Node, p.Node):
		return false
	case p.Service != "":
		return c.reads(acl.Service, p.Service)
	case p.Container != "": // it may belong to any service
		return c.rights.DryRun || c.rights.AllowsAll(acl.Service, acl.Read)
	}
	return true
}

// problemsIndex is never 0, and fits into a JavaScript number.
func problemsIndex(list []problems.Problem) uint64 {
	h := fnv.New64a()
	_ = json.NewEncoder(h).Encode(list) // neither can fail
	return h.Sum64()>>12 | 1
}

// healthDismiss answers DELETE /v1/health/problem/<ID>.
func healthDismiss(c *call) (any, error) {
	all, err := c.problems()
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(all.Problems, func(p problems.Problem) bool {
		return p.ID == c.tail && c.readsProblem(p)
	})
	if i < 0 {
		if err := c.may(acl.Service, acl.Write, ""); err != nil && !c.readsAll() {
			return nil, err // it may be hidden
		}
		return nil, httpError(http.StatusNotFound, "No open problem has this ID: `berth doctor` lists them")
	}
	if !all.Problems[i].Dismissible {
		return nil, berth.Invalid("Only a crash can be dismissed: this problem closes when it is repaired")
	}
	if err := c.may(acl.Service, acl.Write, all.Problems[i].Service); err != nil {
		return nil, err
	}
	return true, c.s.cfg.Monitor.Dismiss(c.ctx, all.Problems[i])
}
