package operatorapi

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/join/removal"
)

// Remover takes hosts out of the cluster for good.
type Remover interface {
	Plan(ctx context.Context, datacenter, node string) (removal.Plan, error)
	Remove(ctx context.Context, datacenter, node string) (removal.Plan, error)
}

// ClientRemover takes several clients out at once.
type ClientRemover interface {
	PlanClients(ctx context.Context, datacenter string, which removal.Clients) (removal.Plan, error)
	RemoveClients(ctx context.Context, datacenter string, which removal.Clients) (removal.Plan, error)
}

// RemoveHost answers GET and PUT /v1/operator/remove/<node>. The request is never forwarded, not even with dc=:
// it could reach the very server that is being removed, and give it the caller's token.
func (h *Handlers) RemoveHost(c *web.Call) (any, error) {
	if err := c.May(acl.ACL, acl.Write, ""); err != nil {
		return nil, err
	}
	remover, datacenter := h.cfg.Remover, cmp.Or(c.Form.Get("datacenter"), c.Form.Get("dc"))
	switch {
	case remover == nil:
		return nil, web.StatusError(http.StatusNotFound, "This agent cannot remove hosts")
	case c.Request.Method == http.MethodPut:
		return remover.Remove(c.Ctx, datacenter, c.Tail)
	}
	return remover.Plan(c.Ctx, datacenter, c.Tail)
}

// RemoveClients answers GET and PUT /v1/operator/remove-clients. Like RemoveHost, it is never forwarded.
func (h *Handlers) RemoveClients(c *web.Call) (any, error) {
	if err := c.May(acl.ACL, acl.Write, ""); err != nil {
		return nil, err
	}
	which := removal.Clients{Nodes: c.Form["node"], Attended: c.Form.Get("attended") == "true"}
	if c.Form.Has("silent-for") {
		silence, err := time.ParseDuration(c.Form.Get("silent-for"))
		if err != nil || silence < 0 {
			return nil, web.StatusError(http.StatusBadRequest, "silent-for needs a time that is not negative, such as 24h")
		}
		which.SilentFor = &silence
	}
	remover, datacenter := h.cfg.ClientRemover, cmp.Or(c.Form.Get("datacenter"), c.Form.Get("dc"))
	switch {
	case remover == nil:
		return nil, web.StatusError(http.StatusNotFound, "This agent cannot remove hosts")
	case which.SilentFor == nil && len(which.Nodes) == 0:
		return nil, web.StatusError(http.StatusBadRequest, "Missing node or silent-for")
	case c.Request.Method == http.MethodPut:
		return remover.RemoveClients(c.Ctx, datacenter, which)
	}
	return remover.PlanClients(c.Ctx, datacenter, which)
}
