package statusapi

import (
	"context"
	"net/http"
	"slices"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/problems"
)

// Dismissals has the datacenter's dismissed warnings.
type Dismissals interface {
	Dismissed() problems.DismissedWarnings
	Undismiss(context.Context, problems.Problem) error
}

// DismissProblem answers DELETE /v1/health/problem/<ID>.
func (h *Handlers) DismissProblem(c *web.Call) (any, error) {
	all, err := h.problems(c)
	if err != nil {
		return nil, err
	}
	list := all.Problems
	if p, ok := problems.HostWarning(c.Form.Get("host"), c.Tail); ok {
		list = append(slices.Clip(list), p)
	}
	found, err := named(c, list, "No open problem has this ID: `berth doctor` lists them")
	if err != nil {
		return nil, err
	}
	if !found[0].Dismissible {
		return nil, berth.Invalid("This problem cannot be dismissed: it closes when it is repaired")
	}
	if err := mayDismiss(c, found[0]); err != nil {
		return nil, err
	}
	return true, h.cfg.Monitor.Dismiss(c.Ctx, found[0])
}

// Dismissed answers GET /v1/health/dismissed.
func (h *Handlers) Dismissed(c *web.Call) (any, error) {
	return h.readableProblems(c, h.dismissed()), nil
}

// Undismiss answers DELETE /v1/health/dismissed/<ID>. Warnings of several kinds can share the ID.
func (h *Handlers) Undismiss(c *web.Call) (any, error) {
	found, err := named(c, h.dismissed(), "No dismissed warning has this ID: `berth doctor -dismissed` lists them")
	if err != nil {
		return nil, err
	}
	for _, p := range found {
		if err := mayDismiss(c, p); err != nil {
			return nil, err
		}
	}
	for _, p := range found {
		if err := h.cfg.Dismissals.Undismiss(c.Ctx, p); err != nil {
			return nil, err
		}
	}
	return true, nil
}

func (h *Handlers) dismissed() []problems.Problem {
	if h.cfg.Dismissals == nil {
		return nil
	}
	return h.cfg.Dismissals.Dismissed()
}

// named returns the readable problems whose ID ends the request's path. It fails if there is none.
func named(c *web.Call, list []problems.Problem, missing string) (found []problems.Problem, err error) {
	for _, p := range list {
		if p.ID == c.Tail && readsProblem(c, p) {
			found = append(found, p)
		}
	}
	if found != nil {
		return found, nil
	}
	if err := c.May(acl.Service, acl.Write, ""); err != nil && !c.ReadsAll() {
		return nil, err // it may be hidden
	}
	return nil, web.StatusError(http.StatusNotFound, missing)
}

// mayDismiss keeps an application's token from silencing a warning about a host or the datacenter. Whoever controls an
// agent, as root on a client does, may dismiss the problems of its host.
func mayDismiss(c *web.Call, p problems.Problem) error {
	switch {
	case p.Node != "" && c.Rights.Allows(acl.Agent, acl.Write, p.Node):
		return nil
	case p.Service == "" && p.Container == "":
		return c.May(acl.Operator, acl.Write, "")
	}
	return c.May(acl.Service, acl.Write, p.Service)
}
