package client

import (
	"context"
	"net/http"

	"berth/internal/apitypes"
)

// Session has the calls for sessions.
type Session struct{ c *Client }

// Session returns the calls for sessions.
func (c *Client) Session() Session { return Session{c} }

// SessionOptions are the fields of apitypes.SessionRequest that are sent. Consul may take the empty values of the others
// in place of its defaults.
type SessionOptions struct {
	Behavior   string `json:",omitempty"`
	Name       string
	TTL        string
	LockDelay  string   `json:",omitempty"`
	NodeChecks []string `json:",omitzero"` // nil: serfHealth; empty: none

	// Lease replaces TTL and Behavior if the leader ends leases; see apitypes.LeaseNote. Others ignore it.
	Lease string `json:"-"`
}

// Create begins a session on the agent's node, and returns its ID.
func (s Session) Create(ctx context.Context, o SessionOptions) (string, error) {
	created, err := call[apitypes.Created](ctx, s.c, http.MethodPut, "/v1/session/create", Query("lease", o.Lease), o)
	return created.ID, err
}

// Renew starts a session's TTL again.
func (s Session) Renew(ctx context.Context, id string) error {
	return s.c.Put(ctx, "/v1/session/renew/"+Segment(id), nil, nil, nil)
}

// Destroy ends a session.
func (s Session) Destroy(ctx context.Context, id string) error {
	return s.c.Put(ctx, "/v1/session/destroy/"+Segment(id), nil, nil, nil)
}
