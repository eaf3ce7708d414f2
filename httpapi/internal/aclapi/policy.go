package aclapi

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/acl/policytext"
	"berth/internal/apitypes"
)

// WhenEnabled is for the endpoints of access control: while that is off they answer so.
func (h *Handlers) WhenEnabled(next web.Handler) web.Handler {
	return func(c *web.Call) (any, error) {
		if h.cfg.Store.ACLMode() == berth.ACLOff {
			return nil, model.ErrACLDisabled()
		}
		return next(c)
	}
}

// ToPrimary sends a write of what all datacenters share to the primary one.
func (h *Handlers) ToPrimary(c *web.Call, to *berth.Route) error {
	to.Datacenter = ""
	if h.cfg.PrimaryDatacenter != h.cfg.Datacenter {
		to.Datacenter = h.cfg.PrimaryDatacenter
	}
	return nil
}

// decodeObject is Decode with Consul's texts for policies, roles and tokens.
func decodeObject(c *web.Call, kind string, v any) error {
	if err := c.DecodeAnySize(kind+" decoding failed: ", v); err != nil {
		return err
	}
	return c.LimitValues(v)
}

// deleteACL deletes an object of a kind.
func (h *Handlers) deleteACL(c *web.Call, kind string, op berth.ACLOp) (any, error) {
	op.Verb = berth.ACLDelete
	_, err := h.cfg.Store.ACLWrite(c.Ctx, op)
	if errors.Is(err, berth.ErrACLNotFound) {
		return nil, web.StatusError(http.StatusNotFound, "Cannot find "+kind+" to delete")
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
	return web.StatusError(http.StatusNotFound, "Requested "+kind+" does not exist: "+berth.ErrACLNotFound.Error())
}

func newACLPolicy(p *berth.ACLPolicy) *apitypes.ACLPolicy {
	return &apitypes.ACLPolicy{ID: p.ID, Name: p.Name, Description: p.Description, Rules: p.Rules, Datacenters: p.Datacenters,
		Hash: objectHash([]any{p.Name, p.Description, p.Rules, p.Datacenters}), CreateIndex: p.CreateIndex, ModifyIndex: p.ModifyIndex}
}

// Policies answers GET /v1/acl/policies.
func (h *Handlers) Policies(c *web.Call) (any, error) {
	all, err := web.Read(c, h.cfg.Store.ACLPolicies)
	if err != nil {
		return nil, err
	}
	out := make([]*apitypes.ACLPolicyEntry, len(all))
	for i, p := range all {
		v := newACLPolicy(p)
		out[i] = &apitypes.ACLPolicyEntry{ID: v.ID, Name: v.Name, Description: v.Description, Datacenters: v.Datacenters,
			Hash: v.Hash, CreateIndex: v.CreateIndex, ModifyIndex: v.ModifyIndex}
	}
	return out, nil
}

// findPolicy answers with the one policy that is wanted.
func (h *Handlers) findPolicy(c *web.Call, wanted func(*berth.ACLPolicy) bool) (any, error) {
	all, err := web.Read(c, h.cfg.Store.ACLPolicies)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(all, wanted); i >= 0 {
		return newACLPolicy(all[i]), nil
	}
	return nil, errNoACLObject("policy")
}

// PolicyRead answers GET /v1/acl/policy/<id>.
func (h *Handlers) PolicyRead(c *web.Call) (any, error) {
	return h.findPolicy(c, func(p *berth.ACLPolicy) bool { return p.ID == c.Tail })
}

// PolicyNamed answers GET /v1/acl/policy/name/<name>.
func (h *Handlers) PolicyNamed(c *web.Call) (any, error) {
	return h.findPolicy(c, func(p *berth.ACLPolicy) bool { return p.Name == c.Tail })
}

// PolicyCreate answers PUT /v1/acl/policy.
func (h *Handlers) PolicyCreate(c *web.Call) (any, error) {
	return h.writePolicy(c, berth.ACLCreate)
}

// PolicyUpdate answers PUT /v1/acl/policy/<id>.
func (h *Handlers) PolicyUpdate(c *web.Call) (any, error) {
	return h.writePolicy(c, berth.ACLUpdate)
}

func (h *Handlers) writePolicy(c *web.Call, verb string) (any, error) {
	var body apitypes.ACLPolicy
	if err := decodeObject(c, "Policy", &body); err != nil {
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
	stored, err := h.cfg.Store.ACLWrite(c.Ctx, berth.ACLOp{Verb: verb, Policy: &berth.ACLPolicy{ID: c.Tail, Name: body.Name, Description: body.Description, Rules: body.Rules, Datacenters: body.Datacenters}})
	if err != nil {
		return nil, err
	}
	if len(hints) > 0 {
		c.Writer.Header()[web.HeaderWarning] = hints
	}
	return newACLPolicy(stored.Policy), nil
}

// checkObjectID compares the ID in a body with the one in the path. A new object gets its ID from the server.
func checkObjectID(c *web.Call, kind, what, id string) error {
	switch {
	case c.Tail == "" && id != "":
		return berth.Invalid("Cannot specify the ID when creating a new " + kind)
	case id != "" && id != c.Tail:
		return berth.Invalid(what + " in URL and payload do not match")
	}
	return nil
}

// PolicyDelete answers DELETE /v1/acl/policy/<id>.
func (h *Handlers) PolicyDelete(c *web.Call) (any, error) {
	return h.deleteACL(c, "policy", berth.ACLOp{Policy: &berth.ACLPolicy{ID: c.Tail}})
}

func newACLGrants(g *berth.ACLGrants) apitypes.ACLGrants {
	out := apitypes.ACLGrants{Policies: g.Policies, ServiceIdentities: g.Services, NodeIdentities: g.Nodes}
	for _, t := range g.Templates {
		v := apitypes.ACLTemplatedPolicy{TemplateName: t.TemplateName, Datacenters: t.Datacenters}
		if t.Name != "" {
			v.TemplateVariables = &apitypes.ACLTemplateVariables{Name: t.Name}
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

// storedGrants returns the stored form of the grants that a client has sent.
func storedGrants(g *apitypes.ACLGrants) berth.ACLGrants {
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

func newACLRole(r *berth.ACLRole) *apitypes.ACLRole {
	return &apitypes.ACLRole{ID: r.ID, Name: r.Name, Description: r.Description, ACLGrants: newACLGrants(&r.Grants),
		Hash: objectHash([]any{r.Name, r.Description, r.Grants}), CreateIndex: r.CreateIndex, ModifyIndex: r.ModifyIndex}
}

// Roles answers GET /v1/acl/roles, with ?policy= for those with a policy.
func (h *Handlers) Roles(c *web.Call) (any, error) {
	all, err := web.Read(c, h.cfg.Store.ACLRoles)
	if err != nil {
		return nil, err
	}
	out := []*apitypes.ACLRole{}
	for _, r := range all {
		if linked(r.Grants.Policies, c.Form.Get("policy")) {
			out = append(out, newACLRole(r))
		}
	}
	return out, nil
}

// linked tells whether links have an ID; every list has the ID "".
func linked(links []berth.ACLLink, id string) bool {
	return id == "" || slices.ContainsFunc(links, func(l berth.ACLLink) bool { return l.ID == id })
}

func (h *Handlers) findRole(c *web.Call, wanted func(*berth.ACLRole) bool) (any, error) {
	all, err := web.Read(c, h.cfg.Store.ACLRoles)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(all, wanted); i >= 0 {
		return newACLRole(all[i]), nil
	}
	return nil, errNoACLObject("role")
}

// RoleRead answers GET /v1/acl/role/<id>.
func (h *Handlers) RoleRead(c *web.Call) (any, error) {
	return h.findRole(c, func(r *berth.ACLRole) bool { return r.ID == c.Tail })
}

// RoleNamed answers GET /v1/acl/role/name/<name>.
func (h *Handlers) RoleNamed(c *web.Call) (any, error) {
	return h.findRole(c, func(r *berth.ACLRole) bool { return r.Name == c.Tail })
}

// RoleCreate answers PUT /v1/acl/role.
func (h *Handlers) RoleCreate(c *web.Call) (any, error) { return h.writeRole(c, berth.ACLCreate) }

// RoleUpdate answers PUT /v1/acl/role/<id>.
func (h *Handlers) RoleUpdate(c *web.Call) (any, error) { return h.writeRole(c, berth.ACLUpdate) }

func (h *Handlers) writeRole(c *web.Call, verb string) (any, error) {
	var body apitypes.ACLRole
	if err := decodeObject(c, "Role", &body); err != nil {
		return nil, err
	}
	if err := checkObjectID(c, "role", "Role ID", body.ID); err != nil {
		return nil, err
	}
	stored, err := h.cfg.Store.ACLWrite(c.Ctx, berth.ACLOp{Verb: verb, Role: &berth.ACLRole{ID: c.Tail, Name: body.Name, Description: body.Description, Grants: storedGrants(&body.ACLGrants)}})
	if err != nil {
		return nil, err
	}
	return newACLRole(stored.Role), nil
}

// RoleDelete answers DELETE /v1/acl/role/<id>.
func (h *Handlers) RoleDelete(c *web.Call) (any, error) {
	return h.deleteACL(c, "role", berth.ACLOp{Role: &berth.ACLRole{ID: c.Tail}})
}

// EmptyList answers with an empty list.
func (h *Handlers) EmptyList(c *web.Call) (any, error) {
	return web.Read(c, func(ctx context.Context, q berth.QueryOptions) ([]struct{}, berth.QueryMeta, error) {
		_, meta, err := h.cfg.Store.ACLRoles(ctx, q)
		return []struct{}{}, meta, err
	})
}
