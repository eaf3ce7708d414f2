package aclapi

import (
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/acl/policytext"
	"berth/internal/apitypes"
)

// Status answers GET /v1/acl/status: the mode in force, and what the servers' configurations say.
func (h *Handlers) Status(c *web.Call) (any, error) { return h.cfg.Store.ACLStatus(c.Ctx) }

// Replication answers GET /v1/acl/replication, with the indexes of Consul's three kinds of replication.
func (h *Handlers) Replication(c *web.Call) (any, error) {
	r := h.cfg.Store.ACLReplication()
	kind := ""
	if r.Enabled {
		kind = "tokens"
	}
	return apitypes.ACLReplication{ACLReplication: r, ReplicationType: kind,
		ReplicatedIndex: r.Index, ReplicatedRoleIndex: r.Index, ReplicatedTokenIndex: r.Index}, nil
}

// Adopt answers POST /v1/acl/adopt: this datacenter gives up its own shared objects for those of the primary one.
func (h *Handlers) Adopt(c *web.Call) (any, error) { return nil, h.cfg.Store.ACLAdopt(c.Ctx) }

// Seen answers GET /v1/acl/seen with the requests that mode deny would have refused; ?accessor= selects a token.
func (h *Handlers) Seen(c *web.Call) (any, error) {
	uses, err := h.readUses(c)
	return web.List(uses), err
}

func (h *Handlers) readUses(c *web.Call) ([]*berth.ACLUse, error) {
	uses, err := web.Read(c, h.cfg.Store.ACLUses)
	if accessor := c.Form.Get("accessor"); accessor != "" {
		uses = slices.DeleteFunc(slices.Clone(uses), func(u *berth.ACLUse) bool { return u.Accessor != accessor })
	}
	return uses, err
}

// ForgetSeen answers DELETE /v1/acl/seen.
func (h *Handlers) ForgetSeen(c *web.Call) (any, error) {
	return nil, h.cfg.Store.ACLForgetUses(c.Ctx, c.Form.Get("accessor"))
}

// Propose answers GET /v1/acl/propose with rules that allow what was seen of a token. With ?policy= they are added to those that the policy
// has.
func (h *Handlers) Propose(c *web.Call) (any, error) {
	if c.Form.Get("accessor") == "" {
		return nil, berth.Invalid("Missing ?accessor= with the AccessorID of a token")
	}
	uses, err := h.readUses(c)
	if err != nil {
		return nil, err
	}
	policies, _, err := h.cfg.Store.ACLPolicies(c.Ctx, berth.QueryOptions{})
	if err != nil {
		return nil, err
	}
	text := ""
	for _, p := range policies {
		if name := c.Form.Get("policy"); name != "" && p.Name == name && p.Rules != "" {
			text = strings.TrimRight(p.Rules, "\n") + "\n"
		}
	}
	old, err := policytext.ParseStored("", text)
	if err != nil {
		return nil, err
	}
	return apitypes.ACLProposal{Rules: text + acl.Propose(uses, acl.Compile([]*acl.Policy{old}, acl.Deny))}, nil
}

// maxQuestions is how many questions one request for authorization may have.
const maxQuestions = 64

// Authorize answers POST /v1/internal/acl/authorize for the client's own token or, with ?accessor=, for another one.
func (h *Handlers) Authorize(c *web.Call) (any, error) {
	var questions []apitypes.ACLQuestion
	if err := c.Decode(&questions); err != nil {
		return nil, err
	}
	if len(questions) > maxQuestions {
		return nil, berth.Invalid(fmt.Sprintf("Refusing to process more than %d authorizations at once", maxQuestions))
	}
	rights := c.Rights
	if accessor := c.Form.Get("accessor"); accessor != "" {
		if err := c.May(acl.ACL, acl.Read, ""); err != nil {
			return nil, err
		}
		t, _, err := h.cfg.Store.ACLToken(c.Ctx, accessor, berth.QueryOptions{})
		if err != nil {
			return nil, err
		}
		if t == nil {
			return nil, errNoToken()
		}
		if rights, err = h.cfg.Store.Rights(c.Ctx, t.SecretID); err != nil {
			return nil, err
		}
	}
	out := make([]apitypes.ACLAnswer, len(questions))
	for i, q := range questions {
		what, level, known := acl.Named(q.Resource, q.Access)
		if !known {
			return nil, berth.Invalid(fmt.Sprintf("%s:%s is no right: use a resource as in rules, such as key, and read, write, or for keys list", q.Resource, q.Access))
		}
		d := rights.Explain(what, level, q.Segment)
		out[i] = apitypes.ACLAnswer{ACLQuestion: q, Allow: d.Allowed, Policy: d.Policy, Rule: d.Rule}
	}
	return out, nil
}

// Templates answers GET /v1/acl/templated-policies.
func (h *Handlers) Templates(*web.Call) (any, error) {
	out := make(map[string]apitypes.ACLTemplate)
	for _, t := range acl.Templates() {
		out[t.Name] = apitypes.ACLTemplate{TemplateName: t.Name, Schema: t.Schema, Template: t.Rules, Description: t.Description}
	}
	return out, nil
}

// TemplateNamed answers GET /v1/acl/templated-policy/name/<name>.
func (h *Handlers) TemplateNamed(c *web.Call) (any, error) {
	for _, t := range acl.Templates() {
		if t.Name == c.Tail {
			return apitypes.ACLTemplate{TemplateName: t.Name, Schema: t.Schema, Template: t.Rules, Description: t.Description}, nil
		}
	}
	return nil, berth.Invalid("Invalid templated policy Name: " + c.Tail)
}

// TemplatePreview answers POST /v1/acl/templated-policy/preview/<name> with the rules that it would give.
func (h *Handlers) TemplatePreview(c *web.Call) (any, error) {
	var body apitypes.ACLTemplateVariables
	if err := c.DecodeLax(&body); err != nil {
		return nil, err
	}
	rules, err := acl.Expand(berth.ACLTemplate{TemplateName: c.Tail, Name: body.Name})
	if err != nil {
		return nil, web.StatusError(http.StatusBadRequest, err.Error())
	}
	id := hex.EncodeToString(objectHash(rules))
	return newACLPolicy(&berth.ACLPolicy{ID: id, Name: "synthetic-policy-" + id, Rules: rules, Description: "synthetic policy generated from templated policy: " + c.Tail}), nil
}
