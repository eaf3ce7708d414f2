package httpapi

import (
	"cmp"
	"context"
	"net/http"

	"berth/internal/acl"
	"berth/internal/join/removal"
)

// hostRemover takes hosts out of the cluster for good.
type hostRemover interface {
	Plan(ctx context.Context, datacenter, node string) (removal.Plan, error)
	Remove(ctx context.Context, datacenter, node string) (removal.Plan, error)
}

// operatorRemove answers GET and PUT /v1/operator/remove/<node>. The request is never forwarded, not even with dc=:
// it could reach the very server that is being removed, and give it the caller's token.
func operatorRemove(c *call) (any, error) {
	if err := c.may(acl.ACL, acl.Write, ""); err != nil {
		return nil, err
	}
	remover, datacenter := c.s.cfg.Remover, cmp.Or(c.form.get("datacenter"), c.form.get("dc"))
	switch {
	case remover == nil:
		return nil, httpError(http.StatusNotFound, "This agent cannot remove hosts")
	case c.r.Method == http.MethodPut:
		return remover.Remove(c.ctx, datacenter, c.tail)
	}
	return remover.Plan(c.ctx, datacenter, c.tail)
}
