package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth"
)

// aclToken is a token as clients see it.
type aclToken struct {
	AccessorID  string
	SecretID    string
	Description string
	aclGrants
	Roles          []berth.ACLLink `json:",omitempty"`
	Local          bool
	AuthMethod     string         `json:",omitempty"`
	ExpirationTTL  berth.Duration `json:",omitempty"`
	ExpirationTime *time.Time     `json:",omitempty"`
	CreateTime     time.Time
	Hash           []byte
	CreateIndex    uint64
	ModifyIndex    uint64
}

func newACLToken(t *berth.ACLToken) *aclToken {
	out := &aclToken{AccessorID: t.AccessorID, SecretID: t.SecretID, Description: t.Description, aclGrants: newACLGrants(&t.Grants), Roles: t.Roles,
		Local: t.Local, CreateTime: time.Unix(0, t.Created).UTC(), Hash: objectHash([]any{t.Description, t.Grants, t.Roles, t.Local}),
		CreateIndex: t.CreateIndex, ModifyIndex: t.ModifyIndex}
	out.ExpirationTime = moment(t.Expires)
	return out
}

// shownToken returns a token as the client may see it: its own secret, and those of others only if it may write them.
func (c *call) shownToken(t *berth.ACLToken) *aclToken {
	out := newACLToken(t)
	own := t.SecretID == c.secret && c.r.Header[headerDefaultToken] == nil
	if !own && t.AccessorID != berth.ACLAnonymousID && !c.managesTokens() {
		out.SecretID = hiddenSecret
	}
	return out
}

// token returns the stored form of a token that a client has sent.
func (b *aclToken) token() (*berth.ACLToken, error) {
	t := &berth.ACLToken{AccessorID: b.AccessorID, SecretID: b.SecretID, Description: b.Description, Grants: b.grants(), Roles: b.Roles, Local: b.Local}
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

// placeToken sends the write of a token to the primary datacenter, unless the token is a local one.
func placeToken(c *call, to *berth.Route) error {
	accessor, _, _ := strings.Cut(c.tail, "/")
	if accessor != "" {
		t, _, err := c.s.cfg.Store.ACLToken(c.ctx, accessor, berth.QueryOptions{})
		if err == nil && t != nil && t.Local {
			return nil
		}
		return toPrimary(c, to)
	}
	raw, err := c.body()
	if err != nil {
		return err
	}
	c.setBody(raw)
	var body struct{ Local bool }
	if json.Unmarshal(raw, &body) == nil && body.Local {
		return nil
	}
	return toPrimary(c, to)
}

// aclTokens answers GET /v1/acl/tokens, with one of ?policy=, ?role=, ?servicename= and ?authmethod= for those that have one.
func aclTokens(c *call) (any, error) {
	policy, role, service, method := c.form.get("policy"), c.form.get("role"), c.form.get("servicename"), c.form.get("authmethod")
	if given := slices.DeleteFunc([]string{policy, role, service, method}, func(v string) bool { return v == "" }); len(given) > 1 {
		return nil, berth.Rejected("can only filter by one of policy, role, serviceName, or methodName at a time")
	}
	all, err := read(c, c.s.cfg.Store.ACLTokens)
	if err != nil {
		return nil, err
	}
	out := []*aclToken{}
	for _, t := range all {
		serves := service == "" || slices.ContainsFunc(t.Grants.Services, func(s berth.ACLService) bool { return s.ServiceName == service })
		if serves && method == "" && linked(t.Grants.Policies, policy) && linked(t.Roles, role) {
			out = append(out, c.shownToken(t))
		}
	}
	return out, nil
}

// errNoToken has the status 403, other than the errors for policies and roles.
func errNoToken() error { return fmt.Errorf("token does not exist: %w", berth.ErrACLNotFound) }

func readToken(c *call, accessor string) (*berth.ACLToken, error) {
	t, err := readBy(c, c.s.cfg.Store.ACLToken, accessor)
	if err == nil && t == nil {
		err = errNoToken()
	}
	return t, err
}

// aclTokenSelf answers GET /v1/acl/token/self. The secret itself is the right to see its token.
func aclTokenSelf(c *call) (any, error) {
	err := c.resolve()
	if errors.Is(err, berth.ErrACLNotFound) || err == nil && c.rights.Accessor == berth.ACLAnonymousID {
		err = errNoToken()
	}
	if err != nil {
		return nil, err
	}
	t, err := readToken(c, c.rights.Accessor)
	if err != nil {
		return nil, err
	}
	return c.shownToken(t), nil
}

// aclTokenRead answers GET /v1/acl/token/<accessor>.
func aclTokenRead(c *call) (any, error) {
	t, err := readToken(c, c.tail)
	if err != nil {
		return nil, err
	}
	if expanded, _ := c.form.flag("expanded"); expanded {
		return expandToken(c, t)
	}
	return c.shownToken(t), nil
}

// expandToken adds the token's policies and roles, also the policies of its roles.
func expandToken(c *call, t *berth.ACLToken) (any, error) {
	policies, _, err := c.s.cfg.Store.ACLPolicies(c.ctx, berth.QueryOptions{})
	if err != nil {
		return nil, err
	}
	roles, _, err := c.s.cfg.Store.ACLRoles(c.ctx, berth.QueryOptions{})
	if err != nil {
		return nil, err
	}
	out := struct {
		*aclToken
		ExpandedPolicies          []*aclPolicy
		ExpandedRoles             []*aclRole
		NamespaceDefaultPolicyIDs []string
		NamespaceDefaultRoleIDs   []string
		AgentACLDefaultPolicy     string
		AgentACLDownPolicy        string
		ResolvedByAgent           string
	}{aclToken: c.shownToken(t), AgentACLDefaultPolicy: c.w.Header().Get("X-Consul-Default-Acl-Policy"), AgentACLDownPolicy: "extend-cache", ResolvedByAgent: c.s.cfg.Self.NodeName}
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

// aclTokenCreate answers PUT /v1/acl/token.
func aclTokenCreate(c *call) (any, error) {
	var body aclToken
	if err := c.decodeObject("Token", &body); err != nil {
		return nil, err
	}
	return writeToken(c, berth.ACLCreate, &body)
}

// aclTokenUpdate answers PUT /v1/acl/token/<accessor> and .../clone.
func aclTokenUpdate(c *call) (any, error) {
	accessor, clone := strings.CutSuffix(c.tail, "/clone")
	c.tail = accessor
	var body aclToken
	if err := c.decodeObject("Token", &body); err != nil {
		return nil, err
	}
	if err := checkObjectID(c, "token", "Token Accessor ID", body.AccessorID); err != nil {
		return nil, err
	}
	if !clone {
		body.AccessorID = accessor
		return writeToken(c, berth.ACLUpdate, &body)
	}
	t, _, err := c.s.cfg.Store.ACLToken(c.ctx, accessor, berth.QueryOptions{})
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
	return storeToken(c, berth.ACLCreate, &same)
}

func writeToken(c *call, verb string, body *aclToken) (any, error) {
	t, err := body.token()
	if err != nil {
		return nil, err
	}
	return storeToken(c, verb, t)
}

func storeToken(c *call, verb string, t *berth.ACLToken) (any, error) {
	stored, err := c.s.cfg.Store.ACLWrite(c.ctx, berth.ACLOp{Verb: verb, Token: t})
	if err != nil {
		return nil, err
	}
	return c.shownToken(stored.Token), nil
}

// aclTokenDelete answers DELETE /v1/acl/token/<accessor>.
func aclTokenDelete(c *call) (any, error) {
	if c.tail == c.rights.Accessor && c.tail != berth.ACLAnonymousID {
		return nil, berth.Rejected("Deletion of the request's authorization token is not permitted")
	}
	return c.deleteACL("token", berth.ACLOp{Token: &berth.ACLToken{AccessorID: c.tail}})
}

// aclBootstrap answers PUT /v1/acl/bootstrap with the first management token.
func aclBootstrap(c *call) (any, error) {
	var body struct{ BootstrapSecret string }
	raw, err := c.body()
	if err != nil {
		return nil, err
	}
	if len(raw) > 0 {
		if err := decodeStrict(raw, &body); err != nil {
			return nil, berth.Invalid("Request decoding failed: " + err.Error())
		}
	}
	t, err := c.s.cfg.Store.ACLBootstrap(c.ctx, body.BootstrapSecret)
	if err != nil {
		return nil, err
	}
	return newManagement(t), nil
}

// management is a new management token, as Consul answers with it.
type management struct {
	ID string
	*aclToken
}

func newManagement(t *berth.ACLToken) management { return management{t.SecretID, newACLToken(t)} }

// aclLogin answers POST /v1/acl/login: there are no auth methods.
func aclLogin(c *call) (any, error) {
	var body struct {
		AuthMethod, BearerToken string
		Meta                    map[string]string
	}
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	return nil, httpError(http.StatusForbidden, fmt.Sprintf("%v: auth method %q not found", berth.ErrACLNotFound, body.AuthMethod))
}

// aclLogout answers POST /v1/acl/logout: no token comes from a login.
func aclLogout(*call) (any, error) {
	return nil, httpError(http.StatusForbidden, "Permission denied: token wasn't created via login")
}
