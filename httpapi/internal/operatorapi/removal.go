package operatorapi

import (
	"cmp"
	"context"
	"net/http"

	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/join/removal"
)

// Remover takes hosts out of the cluster for good.
type Remover interface {
	Plan(ctx context.Context, datacenter, node string) (removal.Plan, error)
	Remove(ctx context.Context, datacenter, node string) (removal.Plan, error)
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
