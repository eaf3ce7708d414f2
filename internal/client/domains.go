package client

import (
	"context"
	"net/http"

	"berth/internal/domains"
)

// Domains has the calls for the domains below which containers may have host names.
type Domains struct{ c *Client }

// Domains returns the calls for domains.
func (c *Client) Domains() Domains { return Domains{c} }

// List returns the domains that the agent knows.
func (d Domains) List(ctx context.Context) ([]domains.Domain, error) {
	return get[[]domains.Domain](ctx, d.c, "/v1/domain", nil)
}

// Set adds a domain, or changes it.
func (d Domains) Set(ctx context.Context, name string, change domains.Change) (domains.Domain, error) {
	return call[domains.Domain](ctx, d.c, http.MethodPut, "/v1/domain/"+Segment(name), nil, change)
}

// Remove removes a domain, and reports whether it was there.
func (d Domains) Remove(ctx context.Context, name string) (bool, error) {
	return call[bool](ctx, d.c, http.MethodDelete, "/v1/domain/"+Segment(name), nil, nil)
}
