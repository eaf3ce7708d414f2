package httpapi

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"berth"
	"berth/internal/acl"
	"berth/internal/acl/policytext"
)

// hiddenSecret stands for a secret that the client may not see.
const hiddenSecret = "<hidden>"

// managesTokens tells whether the client may see secrets.
func (c *call) managesTokens() bool { return c.rights.Off || c.rights.Allows(acl.ACL, acl.Write, "") }

func errACLDisabled() error { return httpError(http.StatusUnauthorized, "ACL support disabled") }

// whenOn is for the endpoints of access control: while that is off they answer so.
func whenOn(h handler) handler {
	return func(c *call) (any, error) {
		if c.s.cfg.Store.ACLMode() == berth.ACLOff {
			return nil, errACLDisabled()
		}
		return h(c)
	}
}

// toPrimary sends a write of what all datacenters share to the primary one.
func toPrimary(c *call, to *berth.Route) error {
	to.Datacenter = ""
	if self := &c.s.cfg.Self; self.PrimaryDatacenter != self.Datacenter {
		to.Datacenter = self.PrimaryDatacenter
	}
	return nil
}

// decodeObject is decode with Consul's texts for policies, roles and tokens.
func (c *call) decodeObject(kind string, v any) error {
	if err := c.decodeAnySize(kind+" decoding failed: ", v); err != nil {
		return err
	}
	return c.limitValues(v)
}

// deleteACL deletes an object of a kind.
func (c *call) deleteACL(kind string, op berth.ACLOp) (any, error) {
	op.Verb = berth.ACLDelete
	_, err := c.s.cfg.Store.ACLWrite(c.ctx, op)
	if errors.Is(err, berth.ErrACLNotFound) {
		return nil, httpError(http.StatusNotFound, "Cannot find "+kind+" to delete")
	}
	if err != nil {
		return nil, err
	}
	return true, nil
}

// objectHash changes when the content of an object does.
func objectHash(v any) []byte {
	b, _ := json.Marshal(v) // plain data
	sum := sha256.Sum256(b)
	return sum[:]
}

func errNoACLObject(kind string) error {
	return httpError(http.StatusNotFound, "Requested "+kind+" does not exist: "+berth.ErrACLNotFound.Error())
}

// aclPolicy is a policy as clients see it.
type aclPolicy struct {
	ID          string
	Name        string
	Description string
	Rules       string
	Datacenters []string `json:",omitempty"`
	Hash        []byte
	CreateIndex uint64
	ModifyIndex uint64
}

func newACLPolicy(p *berth.ACLPolicy) *aclPolicy {
	return &aclPolicy{ID: p.ID, Name: p.Name, Description: p.Description, Rules: p.Rules, Datacenters: p.Datacenters,
		Hash: objectHash([]any{p.Name, p.Description, p.Rules, p.Datacenters}), CreateIndex: p.CreateIndex, ModifyIndex: p.ModifyIndex}
}

// aclPolicyEntry is a policy in a list.
type aclPolicyEntry struct {
	ID          string
	Name        string
	Description string
	Datacenters []string
	Hash        []byte
	CreateIndex uint64
	ModifyIndex uint64
}

// aclPolicies answers GET /v1/acl/policies.
func aclPolicies(c *call) (any, error) {
	all, err := read(c, c.s.cfg.Store.ACLPolicies)
	if err != nil {
		return nil, err
	}
	out := make([]*aclPolicyEntry, len(all))
	for i, p := range all {
		v := newACLPolicy(p)
		out[i] = &aclPolicyEntry{v.ID, v.Name, v.Description, v.Datacenters, v.Hash, v.CreateIndex, v.ModifyIndex}
	}
	return out, nil
}

// findPolicy answers with the one policy that is wanted.
func findPolicy(c *call, wanted func(*berth.ACLPolicy) bool) (any, error) {
	all, err := read(c, c.s.cfg.Store.ACLPolicies)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(all, wanted); i >= 0 {
		return newACLPolicy(all[i]), nil
	}
	return nil, errNoACLObject("policy")
}

// aclPolicyRead answers GET /v1/acl/policy/<id>.
func aclPolicyRead(c *call) (any, error) {
	return findPolicy(c, func(p *berth.ACLPolicy) bool { return p.ID == c.tail })
}

// aclPolicyNamed answers GET /v1/acl/policy/name/<name>.
func aclPolicyNamed(c *call) (any, error) {
	return findPolicy(c, func(p *berth.ACLPolicy) bool { return p.Name == c.tail })
}

// aclPolicyCreate answers PUT /v1/acl/policy.
func aclPolicyCreate(c *call) (any, error) { return writePolicy(c, berth.ACLCreate) }

// aclPolicyUpdate answers PUT /v1/acl/policy/<id>.
func aclPolicyUpdate(c *call) (any, error) { return writePolicy(c, berth.ACLUpdate) }

func writePolicy(c *call, verb string) (any, error) {
	var body aclPolicy
	if err := c.decodeObject("Policy", &body); err != nil {
		return nil, err
	}
	if err := checkObjectID(c, "policy", "Policy ID", body.ID); err != nil {
		return nil, err
	}
	rules, hints, err := policytext.Clean(body.Rules)
	if err != nil {
		return nil, err
	}
	body.Rules = rules
	stored, err := c.s.cfg.Store.ACLWrite(c.ctx, berth.ACLOp{Verb: verb, Policy: &berth.ACLPolicy{ID: c.tail, Name: body.Name, Description: body.Description, Rules: body.Rules, Datacenters: body.Datacenters}})
	if err != nil {
		return nil, err
	}
	if len(hints) > 0 {
		c.w.Header()[headerWarning] = hints
	}
	return newACLPolicy(stored.Policy), nil
}

// checkObjectID compares the ID in a body with the one in the path. A new object gets its ID from the server.
func checkObjectID(c *call, kind, what, id string) error {
	switch {
	case c.tail == "" && id != "":
		return berth.Invalid("Cannot specify the ID when creating a new " + kind)
	case id != "" && id != c.tail:
		return berth.Invalid(what + " in URL and payload do not match")
	}
	return nil
}

// aclPolicyDelete answers DELETE /v1/acl/policy/<id>.
func aclPolicyDelete(c *call) (any, error) {
	return c.deleteACL("policy", berth.ACLOp{Policy: &berth.ACLPolicy{ID: c.tail}})
}

// aclGrants are the lists that roles and tokens have in common, as clients see them.
type aclGrants struct {
	Policies          []berth.ACLLink    `json:",omitempty"`
	ServiceIdentities []berth.ACLService `json:",omitempty"`
	NodeIdentities    []berth.ACLNode    `json:",omitempty"`
	TemplatedPolicies []aclTemplate      `json:",omitempty"`
}

// aclTemplate is a templated policy of a role or token.
type aclTemplate struct {
	TemplateID        string `json:",omitempty"`
	TemplateName      string
	TemplateVariables *templateVariables `json:",omitempty"`
	Datacenters       []string           `json:",omitempty"`
}

type templateVariables struct {
	Name string `json:"name,omitempty"`
}

func newACLGrants(g *berth.ACLGrants) aclGrants {
	out := aclGrants{Policies: g.Policies, ServiceIdentities: g.Services, NodeIdentities: g.Nodes}
	for _, t := range g.Templates {
		v := aclTemplate{TemplateName: t.TemplateName, Datacenters: t.Datacenters}
		if t.Name != "" {
			v.TemplateVariables = &templateVariables{t.Name}
		}
		for _, known := range acl.Templates() {
			if known.Name == t.TemplateName {
				v.TemplateID = known.ID
			}
		}
		out.TemplatedPolicies = append(out.TemplatedPolicies, v)
	}
	return out
}

func (g *aclGrants) grants() berth.ACLGrants {
	out := berth.ACLGrants{Policies: g.Policies, Services: g.ServiceIdentities, Nodes: g.NodeIdentities}
	for _, t := range g.TemplatedPolicies {
		v := berth.ACLTemplate{TemplateName: t.TemplateName, Datacenters: t.Datacenters}
		if t.TemplateVariables != nil {
			v.Name = t.TemplateVariables.Name
		}
		out.Templates = append(out.Templates, v)
	}
	return out
}

// aclRole is a role as clients see it.
type aclRole struct {
	ID          string
	Name        string
	Description string
	aclGrants
	Hash        []byte
	CreateIndex uint64
	ModifyIndex uint64
}

func newACLRole(r *berth.ACLRole) *aclRole {
	return &aclRole{ID: r.ID, Name: r.Name, Description: r.Description, aclGrants: newACLGrants(&r.Grants),
		Hash: objectHash([]any{r.Name, r.Description, r.Grants}), CreateIndex: r.CreateIndex, ModifyIndex: r.ModifyIndex}
}

// aclRoles answers GET /v1/acl/roles, with ?policy= for those with a policy.
func aclRoles(c *call) (any, error) {
	all, err := read(c, c.s.cfg.Store.ACLRoles)
	if err != nil {
		return nil, err
	}
	out := []*aclRole{}
	for _, r := range all {
		if linked(r.Grants.Policies, c.form.get("policy")) {
			out = append(out, newACLRole(r))
		}
	}
	return out, nil
}

// linked tells whether links have an ID; every list has the ID "".
func linked(links []berth.ACLLink, id string) bool {
	return id == "" || slices.ContainsFunc(links, func(l berth.ACLLink) bool { return l.ID == id })
}

func findRole(c *call, wanted func(*berth.ACLRole) bool) (any, error) {
	all, err := read(c, c.s.cfg.Store.ACLRoles)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(all, wanted); i >= 0 {
		return newACLRole(all[i]), nil
	}
	return nil, errNoACLObject("role")
}

// aclRoleRead answers GET /v1/acl/role/<id>.
func aclRoleRead(c *call) (any, error) {
	return findRole(c, func(r *berth.ACLRole) bool { return r.ID == c.tail })
}

// aclRoleNamed answers GET /v1/acl/role/name/<name>.
func aclRoleNamed(c *call) (any, error) {
	return findRole(c, func(r *berth.ACLRole) bool { return r.Name == c.tail })
}

// aclRoleCreate answers PUT /v1/acl/role.
func aclRoleCreate(c *call) (any, error) { return writeRole(c, berth.ACLCreate) }

// aclRoleUpdate answers PUT /v1/acl/role/<id>.
func aclRoleUpdate(c *call) (any, error) { return writeRole(c, berth.ACLUpdate) }

func writeRole(c *call, verb string) (any, error) {
	var body aclRole
	if err := c.decodeObject("Role", &body); err != nil {
		return nil, err
	}
	if err := checkObjectID(c, "role", "Role ID", body.ID); err != nil {
		return nil, err
	}
	stored, err := c.s.cfg.Store.ACLWrite(c.ctx, berth.ACLOp{Verb: verb, Role: &berth.ACLRole{ID: c.tail, Name: body.Name, Description: body.Description, Grants: body.grants()}})
	if err != nil {
		return nil, err
	}
	return newACLRole(stored.Role), nil
}

// aclRoleDelete answers DELETE /v1/acl/role/<id>.
func aclRoleDelete(c *call) (any, error) {
	return c.deleteACL("role", berth.ACLOp{Role: &berth.ACLRole{ID: c.tail}})
}

// aclNone answers with an empty list.
func aclNone(c *call) (any, error) {
	return read(c, func(ctx context.Context, q berth.QueryOptions) ([]struct{}, berth.QueryMeta, error) {
		_, meta, err := c.s.cfg.Store.ACLRoles(ctx, q)
		return []struct{}{}, meta, err
	})
}
