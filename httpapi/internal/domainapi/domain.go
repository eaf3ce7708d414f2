// Package domainapi serves /v1/domain, the setting of `berth domain`.
package domainapi

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/domains"
)

// Store keeps the domains.
type Store interface {
	Domains() (list []domains.Domain, known bool)
	SetDomain(context.Context, domains.Domain) error
	RemoveDomain(context.Context, domains.Domain) error
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	Store     Store  // nil: there are no domains
	DNSDomain string // "": consul
}

// List answers GET /v1/domain from this agent's own state.
func (h *Handlers) List(*web.Call) (any, error) {
	if h.Store == nil {
		return []domains.Domain{}, nil
	}
	list, known := h.Store.Domains()
	if !known {
		return nil, web.StatusError(http.StatusServiceUnavailable,
			"This agent has not received the domains from a server yet: see `berth health`")
	}
	return append([]domains.Domain{}, list...), nil
}

// Set answers PUT /v1/domain/<name> with the domain.
func (h *Handlers) Set(c *web.Call) (any, error) {
	d, _, err := h.find(c.Tail)
	if err != nil {
		return nil, err
	}
	catalog := domains.Domain{Name: cmp.Or(strings.ToLower(strings.Trim(h.DNSDomain, ".")), "consul")}
	if d.Name == catalog.Name || catalog.Has(d.Name) {
		return nil, berth.Invalid(fmt.Sprintf("The names below %s are the catalog's: choose another domain", catalog.Name))
	}
	var change domains.Change
	if err := c.Decode(&change); err != nil {
		return nil, err
	}
	if d, err = d.Apply(change); err != nil {
		return nil, err
	}
	return d, h.Store.SetDomain(c.Ctx, d)
}

// Remove answers DELETE /v1/domain/<name> with whether the domain was there.
func (h *Handlers) Remove(c *web.Call) (any, error) {
	d, exists, err := h.find(c.Tail)
	if err != nil {
		return nil, err
	}
	return exists, h.Store.RemoveDomain(c.Ctx, d)
}

// find returns the stored domain with that name, or a new one.
func (h *Handlers) find(given string) (d domains.Domain, exists bool, err error) {
	if h.Store == nil {
		return d, false, web.StatusError(http.StatusNotFound, "This agent does not support domains")
	}
	if d.Name, err = domains.Parse(given); err != nil {
		return d, false, err
	}
	list, _ := h.Store.Domains()
	for _, stored := range list {
		if stored.Name == d.Name {
			return stored, true, nil
		}
	}
	return d, false, nil
}
