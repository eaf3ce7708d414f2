package aclapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/apitypes"
)

func newACLToken(t *berth.ACLToken) *apitypes.ACLToken {
	out := &apitypes.ACLToken{AccessorID: t.AccessorID, SecretID: t.SecretID, Description: t.Description, ACLGrants: newACLGrants(&t.Grants), Roles: t.Roles,
		Local: t.Local, CreateTime: time.Unix(0, t.Created).UTC(), Hash: objectHash([]any{t.Description, t.Grants, t.Roles, t.Local}),
		CreateIndex: t.CreateIndex, ModifyIndex: t.ModifyIndex}
	out.ExpirationTime = model.Moment(t.Expires)
	return out
}

// shownToken returns a token as the client may see it: its own secret, and those of others only if it may write them.
func shownToken(c *web.Call, t *berth.ACLToken) *apitypes.ACLToken {
	out := newACLToken(t)
	own := t.SecretID == c.Secret && c.Request.Header[web.HeaderDefaultToken] == nil
	if !own && t.AccessorID != berth.ACLAnonymousID && !c.ManagesTokens() {
		out.SecretID = model.HiddenSecret
	}
	return out
}

// storedToken returns the stored form of a token that a client has sent.
func storedToken(b *apitypes.ACLToken) (*berth.ACLToken, error) {
	t := &berth.ACLToken{AccessorID: b.AccessorID, SecretID: b.SecretID, Description: b.Description, Grants: storedGrants(&b.ACLGrants), Roles: b.Roles, Local: b.Local}
	switch {
	case b.AuthMethod != "":
		return nil, berth.Rejected("AuthMethod field is disallowed outside of login")
	case b.ExpirationTTL != 0 && b.ExpirationTime != nil:
		return nil, berth.Rejected("Token Expiration TTL and Expiration Time cannot both be set")
	case b.ExpirationTTL < 0:
		return nil, berth.Rejected(fmt.Sprintf("Token Expiration TTL '%v' should be > 0", b.ExpirationTTL.D()))
	case b.ExpirationTTL > 0:
		t.Expires = time.Now().Add(b.ExpirationTTL.D()).UnixNano()
	case b.ExpirationTime != nil && !b.ExpirationTime.IsZero():
		t.Expires = b.ExpirationTime.UnixNano()
	}
	return t, nil
}

// PlaceToken sends the write of a token to the primary datacenter, unless the token is a local one.
func (h *Handlers) PlaceToken(c *web.Call, to *berth.Route) error {
	accessor, _, _ := strings.Cut(c.Tail, "/")
	if accessor != "" {
		t, _, err := h.cfg.Store.ACLToken(c.Ctx, accessor, berth.QueryOptions{})
		if err == nil && t != nil && t.Local {
			return nil
		}
		return h.ToPrimary(c, to)
	}
	raw, err := c.Body()
	if err != nil {
		return err
	}
	c.SetBody(raw)
	var body struct{ Local bool }
	if json.Unmarshal(raw, &body) == nil && body.Local {
		return nil
	}
	return h.ToPrimary(c, to)
}

// Tokens answers GET /v1/acl/tokens, with one of ?policy=, ?role=, ?servicename= and ?authmethod= for those that have one.
func (h *Handlers) Tokens(c *web.Call) (any, error) {
	policy, role, service, method := c.Form.Get("policy"), c.Form.Get("role"), c.Form.Get("servicename"), c.Form.Get("authmethod")
	if given := slices.DeleteFunc([]string{policy, role, service, method}, func(v string) bool { return v == "" }); len(given) > 1 {
		return nil, berth.Rejected("can only filter by one of policy, role, serviceName, or methodName at a time")
	}
	all, err := web.Read(c, h.cfg.Store.ACLTokens)
	if err != nil {
		return nil, err
	}
	out := []*apitypes.ACLToken{}
	for _, t := range all {
		serves := service == "" || slices.ContainsFunc(t.Grants.Services, func(s berth.ACLService) bool { return s.ServiceName == service })
		if serves && method == "" && linked(t.Grants.Policies, policy) && linked(t.Roles, role) {
			out = append(out, shownToken(c, t))
		}
	}
	return out, nil
}

// errNoToken has the status 403, other than the errors for policies and roles.
func errNoToken() error { return fmt.Errorf("token does not exist: %w", berth.ErrACLNotFound) }

func (h *Handlers) readToken(c *web.Call, accessor string) (*berth.ACLToken, error) {
	t, err := web.ReadBy(c, h.cfg.Store.ACLToken, accessor)
	if err == nil && t == nil {
		err = errNoToken()
	}
	return t, err
}

// TokenSelf answers GET /v1/acl/token/self. The secret itself is the right to see its token.
func (h *Handlers) TokenSelf(c *web.Call) (any, error) {
	err := c.ResolveToken()
	if errors.Is(err, berth.ErrACLNotFound) || err == nil && c.Rights.Accessor == berth.ACLAnonymousID {
		err = errNoToken()
	}
	if err != nil {
		return nil, err
	}
	t, err := h.readToken(c, c.Rights.Accessor)
	if err != nil {
		return nil, err
	}
	return shownToken(c, t), nil
}

// TokenRead answers GET /v1/acl/token/<accessor>.
func (h *Handlers) TokenRead(c *web.Call) (any, error) {
	t, err := h.readToken(c, c.Tail)
	if err != nil {
		return nil, err
	}
	if expanded, _ := c.Form.Flag("expanded"); expanded {
		return h.expandToken(c, t)
	}
	return shownToken(c, t), nil
}

// expandToken adds the token's policies and roles, also the policies of its roles.
func (h *Handlers) expandToken(c *web.Call, t *berth.ACLToken) (any, error) {
	policies, _, err := h.cfg.Store.ACLPolicies(c.Ctx, berth.QueryOptions{})
	if err != nil {
		return nil, err
	}
	roles, _, err := h.cfg.Store.ACLRoles(c.Ctx, berth.QueryOptions{})
	if err != nil {
		return nil, err
	}
	out := apitypes.ACLExpandedToken{ACLToken: *shownToken(c, t), AgentACLDefaultPolicy: c.Writer.Header().Get("X-Consul-Default-Acl-Policy"), AgentACLDownPolicy: "extend-cache", ResolvedByAgent: h.cfg.NodeName}
	links := slices.Clone(t.Grants.Policies)
	for _, r := range roles {
		if linked(t.Roles, r.ID) {
			out.ExpandedRoles = append(out.ExpandedRoles, newACLRole(r))
			links = append(links, r.Grants.Policies...)
		}
	}
	for _, p := range policies {
		if linked(links, p.ID) {
			out.ExpandedPolicies = append(out.ExpandedPolicies, newACLPolicy(p))
		}
	}
	return out, nil
}

// TokenCreate answers PUT /v1/acl/token.
func (h *Handlers) TokenCreate(c *web.Call) (any, error) {
	var body apitypes.ACLToken
	if err := decodeObject(c, "Token", &body); err != nil {
		return nil, err
	}
	return h.writeToken(c, berth.ACLCreate, &body)
}

// TokenUpdate answers PUT /v1/acl/token/<accessor> and .../clone.
func (h *Handlers) TokenUpdate(c *web.Call) (any, error) {
	accessor, clone := strings.CutSuffix(c.Tail, "/clone")
	c.Tail = accessor
	var body apitypes.ACLToken
	if err := decodeObject(c, "Token", &body); err != nil {
		return nil, err
	}
	if err := checkObjectID(c, "token", "Token Accessor ID", body.AccessorID); err != nil {
		return nil, err
	}
	if !clone {
		body.AccessorID = accessor
		return h.writeToken(c, berth.ACLUpdate, &body)
	}
	t, _, err := h.cfg.Store.ACLToken(c.Ctx, accessor, berth.QueryOptions{})
	if err != nil {
		return nil, err
	}
	if t == nil {
		return nil, berth.Rejected(fmt.Sprintf("Cannot find token %q", accessor))
	}
	same := *t
	same.AccessorID, same.SecretID, same.SecretHash, same.Created = "", "", "", 0
	if body.Description != "" {
		same.Description = body.Description
	}
	return h.storeToken(c, berth.ACLCreate, &same)
}

func (h *Handlers) writeToken(c *web.Call, verb string, body *apitypes.ACLToken) (any, error) {
	t, err := storedToken(body)
	if err != nil {
		return nil, err
	}
	return h.storeToken(c, verb, t)
}

func (h *Handlers) storeToken(c *web.Call, verb string, t *berth.ACLToken) (any, error) {
	stored, err := h.cfg.Store.ACLWrite(c.Ctx, berth.ACLOp{Verb: verb, Token: t})
	if err != nil {
		return nil, err
	}
	return shownToken(c, stored.Token), nil
}

// TokenDelete answers DELETE /v1/acl/token/<accessor>.
func (h *Handlers) TokenDelete(c *web.Call) (any, error) {
	if c.Tail == c.Rights.Accessor && c.Tail != berth.ACLAnonymousID {
		return nil, berth.Rejected("Deletion of the request's authorization token is not permitted")
	}
	return h.deleteACL(c, "token", berth.ACLOp{Token: &berth.ACLToken{AccessorID: c.Tail}})
}

// Bootstrap answers PUT /v1/acl/bootstrap with the first management token.
func (h *Handlers) Bootstrap(c *web.Call) (any, error) {
	var body apitypes.ACLBootstrapRequest
	raw, err := c.Body()
	if err != nil {
		return nil, err
	}
	if len(raw) > 0 {
		if err := web.DecodeStrict(raw, &body); err != nil {
			return nil, berth.Invalid("Request decoding failed: " + err.Error())
		}
	}
	t, err := h.cfg.Store.ACLBootstrap(c.Ctx, body.BootstrapSecret)
	if err != nil {
		return nil, err
	}
	return newManagement(t), nil
}

func newManagement(t *berth.ACLToken) apitypes.ACLManagementToken {
	return apitypes.ACLManagementToken{ID: t.SecretID, ACLToken: *newACLToken(t)}
}

// Login answers POST /v1/acl/login: there are no auth methods.
func (h *Handlers) Login(c *web.Call) (any, error) {
	var body struct {
		AuthMethod, BearerToken string
		Meta                    map[string]string
	}
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	return nil, web.StatusError(http.StatusForbidden, fmt.Sprintf("%v: auth method %q not found", berth.ErrACLNotFound, body.AuthMethod))
}

// Logout answers POST /v1/acl/logout: no token comes from a login.
func (h *Handlers) Logout(*web.Call) (any, error) {
	return nil, web.StatusError(http.StatusForbidden, "Permission denied: token wasn't created via login")
}
