package client

import (
	"context"
	"net/http"

	"berth/internal/apitypes"
	"berth/internal/failover"
)

// Failover has the calls for names that fail over to other datacenters.
type Failover struct{ c *Client }

// Failover returns the calls for failovers.
func (c *Client) Failover() Failover { return Failover{c} }

// List returns the failovers, and where each name leads now.
func (f Failover) List(ctx context.Context) ([]failover.Status, error) {
	return get[[]failover.Status](ctx, f.c, "/v1/failover", nil)
}

// Set replaces the datacenters to which a service fails over.
func (f Failover) Set(ctx context.Context, service string, datacenters []string) (failover.Status, error) {
	body := apitypes.FailoverRequest{Datacenters: datacenters}
	return call[failover.Status](ctx, f.c, http.MethodPut, "/v1/failover/"+Segment(service), nil, body)
}

// Remove ends the failover of a service, and reports whether there was one.
func (f Failover) Remove(ctx context.Context, service string) (bool, error) {
	return call[bool](ctx, f.c, http.MethodDelete, "/v1/failover/"+Segment(service), nil, nil)
}
