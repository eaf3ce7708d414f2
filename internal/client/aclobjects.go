package client

import (
	"context"
	"net/http"

	"berth/internal/apitypes"
)

// ACLObjects has the calls for policies, roles or tokens.
type ACLObjects[T any] struct {
	c        *Client
	one, all string      // the path of one object up to its ID, and that of the list
	request  func(T) any // leaves out what the servers add
}

// Policies returns the calls for policies. Those of a list have no rules.
func (a ACL) Policies() ACLObjects[apitypes.ACLPolicy] {
	return ACLObjects[apitypes.ACLPolicy]{a.c, "/v1/acl/policy", "/v1/acl/policies", func(p apitypes.ACLPolicy) any {
		p.Hash, p.CreateIndex, p.ModifyIndex = nil, 0, 0
		return CompactPolicy(p)
	}}
}

// Roles returns the calls for roles.
func (a ACL) Roles() ACLObjects[apitypes.ACLRole] {
	return ACLObjects[apitypes.ACLRole]{a.c, "/v1/acl/role", "/v1/acl/roles", func(r apitypes.ACLRole) any {
		r.Hash, r.CreateIndex, r.ModifyIndex = nil, 0, 0
		return CompactRole(r)
	}}
}

const pathToken = "/v1/acl/token"

// Tokens returns the calls for tokens. Their ID is the AccessorID, and they have no name.
func (a ACL) Tokens() ACLObjects[apitypes.ACLToken] {
	return ACLObjects[apitypes.ACLToken]{a.c, pathToken, "/v1/acl/tokens", func(t apitypes.ACLToken) any {
		t.Hash, t.CreateIndex, t.ModifyIndex = nil, 0, 0
		return CompactToken(apitypes.ACLExpandedToken{ACLToken: t})
	}}
}

// List returns all objects.
func (o ACLObjects[T]) List(ctx context.Context) ([]T, error) { return get[[]T](ctx, o.c, o.all, nil) }

// Read returns the object with an ID.
func (o ACLObjects[T]) Read(ctx context.Context, id string) (T, error) {
	return get[T](ctx, o.c, o.one+"/"+Segment(id), nil)
}

// ReadByName returns the object with a name.
func (o ACLObjects[T]) ReadByName(ctx context.Context, name string) (T, error) {
	return get[T](ctx, o.c, o.one+"/name/"+segments(name), nil)
}

// Create adds an object, and returns it as it is stored.
func (o ACLObjects[T]) Create(ctx context.Context, x T) (T, error) {
	return call[T](ctx, o.c, http.MethodPut, o.one, nil, o.request(x))
}

// Update replaces the whole object with an ID, and returns it as it is stored.
func (o ACLObjects[T]) Update(ctx context.Context, id string, x T) (T, error) {
	return call[T](ctx, o.c, http.MethodPut, o.one+"/"+Segment(id), nil, o.request(x))
}

// Delete removes the object with an ID.
func (o ACLObjects[T]) Delete(ctx context.Context, id string) error {
	return o.c.Call(ctx, http.MethodDelete, o.one+"/"+Segment(id), nil, nil, nil)
}

// OwnToken stands for the client's token where a token is read by its ID.
const OwnToken = "self"

// ReadToken returns a token, and with expanded also its policies and roles in full.
func (a ACL) ReadToken(ctx context.Context, id string, expanded bool) (apitypes.ACLExpandedToken, error) {
	return get[apitypes.ACLExpandedToken](ctx, a.c, pathToken+"/"+Segment(id), Query("expanded", when(expanded, "true")))
}

// CloneToken creates a token with the permissions of another. An empty description is that of the original.
func (a ACL) CloneToken(ctx context.Context, id, description string) (apitypes.ACLToken, error) {
	body := map[string]string{"Description": description}
	return call[apitypes.ACLToken](ctx, a.c, http.MethodPut, pathToken+"/"+Segment(id)+"/clone", nil, body)
}
