package httpapi

import (
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/internal/acl"
	"berth/internal/acl/policytext"
)

// aclStatus answers GET /v1/acl/status: the mode in force, and what the servers' configurations say.
func aclStatus(c *call) (any, error) { return c.s.cfg.Store.ACLStatus(c.ctx) }

// aclReplication answers GET /v1/acl/replication, with the indexes of Consul's three kinds of replication.
func aclReplication(c *call) (any, error) {
	r := c.s.cfg.Store.ACLReplication()
	kind := ""
	if r.Enabled {
		kind = "tokens"
	}
	return struct {
		berth.ACLReplication
		ReplicationType      string
		ReplicatedIndex      uint64
		ReplicatedRoleIndex  uint64
		ReplicatedTokenIndex uint64
	}{r, kind, r.Index, r.Index, r.Index}, nil
}

// aclAdopt answers POST /v1/acl/adopt: this datacenter gives up its own shared objects for those of the primary one.
func aclAdopt(c *call) (any, error) { return nil, c.s.cfg.Store.ACLAdopt(c.ctx) }

// aclSeen answers GET /v1/acl/seen with the requests that mode deny would have refused; ?accessor= selects a token.
func aclSeen(c *call) (any, error) {
	uses, err := readUses(c)
	return list(uses), err
}

func readUses(c *call) ([]*berth.ACLUse, error) {
	uses, err := read(c, c.s.cfg.Store.ACLUses)
	if accessor := c.form.get("accessor"); accessor != "" {
		uses = slices.DeleteFunc(slices.Clone(uses), func(u *berth.ACLUse) bool { return u.Accessor != accessor })
	}
	return uses, err
}

// aclForget answers DELETE /v1/acl/seen.
func aclForget(c *call) (any, error) {
	return nil, c.s.cfg.Store.ACLForgetUses(c.ctx, c.form.get("accessor"))
}

// aclPropose answers GET /v1/acl/propose with rules that allow what was seen of a token. With ?policy= they are added to those that the policy
// has.
func aclPropose(c *call) (any, error) {
	if c.form.get("accessor") == "" {
		return nil, berth.Invalid("Missing ?accessor= with the AccessorID of a token")
	}
	uses, err := readUses(c)
	if err != nil {
		return nil, err
	}
	policies, _, err := c.s.cfg.Store.ACLPolicies(c.ctx, berth.QueryOptions{})
	if err != nil {
		return nil, err
	}
	text := ""
	for _, p := range policies {
		if name := c.form.get("policy"); name != "" && p.Name == name && p.Rules != "" {
			text = strings.TrimRight(p.Rules, "\n") + "\n"
		}
	}
	old, err := policytext.ParseStored("", text)
	if err != nil {
		return nil, err
	}
	return struct{ Rules string }{text + acl.Propose(uses, acl.Compile([]*acl.Policy{old}, acl.Deny))}, nil
}

// maxQuestions is how many questions one request for authorization may have.
const maxQuestions = 64

// aclQuestion asks whether a token allows something.
type aclQuestion struct {
	Resource string
	Segment  string `json:",omitempty"`
	Access   string
}

// aclAnswer says so, and which rule decided.
type aclAnswer struct {
	aclQuestion
	Allow  bool
	Policy string `json:",omitempty"`
	Rule   string `json:",omitempty"`
}

// aclAuthorize answers POST /v1/internal/acl/authorize for the client's own token or, with ?accessor=, for another one.
func aclAuthorize(c *call) (any, error) {
	var questions []aclQuestion
	if err := c.decode(&questions); err != nil {
		return nil, err
	}
	if len(questions) > maxQuestions {
		return nil, berth.Invalid(fmt.Sprintf("Refusing to process more than %d authorizations at once", maxQuestions))
	}
	rights := c.rights
	if accessor := c.form.get("accessor"); accessor != "" {
		if err := c.may(acl.ACL, acl.Read, ""); err != nil {
			return nil, err
		}
		t, _, err := c.s.cfg.Store.ACLToken(c.ctx, accessor, berth.QueryOptions{})
		if err != nil {
			return nil, err
		}
		if t == nil {
			return nil, errNoToken()
		}
		if rights, err = c.s.cfg.Store.Rights(c.ctx, t.SecretID); err != nil {
			return nil, err
		}
	}
	out := make([]aclAnswer, len(questions))
	for i, q := range questions {
		what, level, known := acl.Named(q.Resource, q.Access)
		if !known {
			return nil, berth.Invalid(fmt.Sprintf("%s:%s is no right: use a resource as in rules, such as key, and read, write, or for keys list", q.Resource, q.Access))
		}
		d := rights.Explain(what, level, q.Segment)
		out[i] = aclAnswer{q, d.Allowed, d.Policy, d.Rule}
	}
	return out, nil
}

// aclTemplateInfo is a template as clients see it.
type aclTemplateInfo struct {
	TemplateName string
	Schema       string
	Template     string
	Description  string
}

// aclTemplates answers GET /v1/acl/templated-policies.
func aclTemplates(*call) (any, error) {
	out := make(map[string]aclTemplateInfo)
	for _, t := range acl.Templates() {
		out[t.Name] = aclTemplateInfo{t.Name, t.Schema, t.Rules, t.Description}
	}
	return out, nil
}

// aclTemplateNamed answers GET /v1/acl/templated-policy/name/<name>.
func aclTemplateNamed(c *call) (any, error) {
	for _, t := range acl.Templates() {
		if t.Name == c.tail {
			return aclTemplateInfo{t.Name, t.Schema, t.Rules, t.Description}, nil
		}
	}
	return nil, berth.Invalid("Invalid templated policy Name: " + c.tail)
}

// aclTemplatePreview answers POST /v1/acl/templated-policy/preview/<name> with the rules that it would give.
func aclTemplatePreview(c *call) (any, error) {
	var body templateVariables
	if err := c.decodeLax(&body); err != nil {
		return nil, err
	}
	rules, err := acl.Expand(berth.ACLTemplate{TemplateName: c.tail, Name: body.Name})
	if err != nil {
		return nil, httpError(http.StatusBadRequest, err.Error())
	}
	id := hex.EncodeToString(objectHash(rules))
	return newACLPolicy(&berth.ACLPolicy{ID: id, Name: "synthetic-policy-" + id, Rules: rules, Description: "synthetic policy generated from templated policy: " + c.tail}), nil
}
