package catalogapi

import (
	"slices"
	"strings"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// HasService reports whether the path names a service that the token may read.
func (h *Handlers) HasService(c *web.Call) (bool, error) {
	entries, _, err := h.cfg.Store.Service(c.Ctx, c.Tail, c.LookupOptions())
	return slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool {
		return strings.EqualFold(e.Service.Name, c.Tail) && c.ReadsOn(e.Node.Name, e.Service.Name)
	}), err
}

// HasNode reports whether the path names a node that the token may read.
func (h *Handlers) HasNode(c *web.Call) (bool, error) {
	n, _, err := h.cfg.Store.Node(c.Ctx, c.Tail, c.LookupOptions())
	return n != nil && c.Reads(acl.Node, n.Node.Name), err
}
