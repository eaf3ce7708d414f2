package aclcmd

import (
	"fmt"
	"strings"

	"berth"
	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/client"
	"berth/internal/text/plain"
)

// aclObject is a policy, a role or a token as the commands print it.
type aclObject interface {
	ids() (id, name string)
	write(b *aclview.Text)
	compact() any // for -format=json
}

type (
	aclPolicy apitypes.ACLPolicy
	aclRole   apitypes.ACLRole
	aclToken  apitypes.ACLExpandedToken
)

func newPolicy(p apitypes.ACLPolicy) aclObject { return (*aclPolicy)(&p) }
func newRole(r apitypes.ACLRole) aclObject     { return (*aclRole)(&r) }
func newToken(t apitypes.ACLToken) aclObject   { return &aclToken{ACLToken: t} }

func (p *aclPolicy) ids() (string, string) { return p.ID, p.Name }
func (r *aclRole) ids() (string, string)   { return r.ID, r.Name }
func (t *aclToken) ids() (string, string)  { return t.AccessorID, t.Description }

func (p *aclPolicy) compact() any { return client.CompactPolicy(apitypes.ACLPolicy(*p)) }
func (r *aclRole) compact() any   { return client.CompactRole(apitypes.ACLRole(*r)) }
func (t *aclToken) compact() any  { return client.CompactToken(apitypes.ACLExpandedToken(*t)) }

// aclGrants is what a role or a token gives.
type aclGrants struct {
	apitypes.ACLGrants
	Roles []berth.ACLLink // of tokens only
}

// writeMeta writes what the servers add to each object.
func writeMeta(b *aclview.Text, hash []byte, createIndex, modifyIndex uint64) {
	if b.Meta {
		b.Field("Hash", fmt.Sprintf("%x", hash))
		b.Field("Create Index", fmt.Sprint(createIndex))
		b.Field("Modify Index", fmt.Sprint(modifyIndex))
	}
}

func (p *aclPolicy) write(b *aclview.Text) {
	b.Width = 14
	b.Field("ID", p.ID)
	b.Field("Name", p.Name)
	b.Field("Description", p.Description)
	b.Field("Datacenters", strings.Join(p.Datacenters, ", "))
	writeMeta(b, p.Hash, p.CreateIndex, p.ModifyIndex)
	if !b.List {
		_, _ = fmt.Fprintf(b, "Rules:\n%s\n", p.Rules)
	}
}

func (r *aclRole) write(b *aclview.Text) {
	b.Width = 14
	b.Field("ID", r.ID)
	b.Field("Name", r.Name)
	b.Field("Description", r.Description)
	writeMeta(b, r.Hash, r.CreateIndex, r.ModifyIndex)
	aclGrants{ACLGrants: r.ACLGrants}.write(b)
}

func (t *aclToken) write(b *aclview.Text) {
	b.Width = 18
	b.Field("AccessorID", t.AccessorID)
	b.Field("SecretID", t.SecretID)
	b.Field("Description", t.Description)
	b.Field("Local", fmt.Sprint(t.Local))
	b.Field("Create Time", t.CreateTime.String())
	if expiry := client.Expiry(t.ACLToken); !expiry.IsZero() {
		b.Field("Expiration Time", expiry.String())
	}
	writeMeta(b, t.Hash, t.CreateIndex, t.ModifyIndex)
	aclGrants{t.ACLGrants, t.Roles}.write(b)
	t.writeExpanded(b)
}

// writeExpanded writes the roles and policies behind a token in full.
func (t *aclToken) writeExpanded(b *aclview.Text) {
	if t.ResolvedByAgent == "" {
		return
	}
	for _, r := range t.ExpandedRoles {
		_, _ = fmt.Fprintf(b, "\nRole Name: %s\n", plain.Line(r.Name))
		(*aclRole)(r).write(b)
	}
	for _, p := range t.ExpandedPolicies {
		_, _ = fmt.Fprintf(b, "\nPolicy Name: %s\n", plain.Line(p.Name))
		(*aclPolicy)(p).write(b)
	}
	_, _ = fmt.Fprintf(b, "\nResolved By Agent: %s\nDefault Policy: %s\nDown Policy: %s\n", t.ResolvedByAgent, t.AgentACLDefaultPolicy, t.AgentACLDownPolicy)
}

func (g aclGrants) write(b *aclview.Text) {
	b.Section("Policies", plain.Each(g.Policies, linkText))
	b.Section("Roles", plain.Each(g.Roles, linkText))
	b.Section("Service Identities", plain.Each(g.ServiceIdentities, func(s berth.ACLService) string {
		return fmt.Sprintf("%s (Datacenters: %s)", s.ServiceName, datacenterText(s.Datacenters))
	}))
	b.Section("Node Identities", plain.Each(g.NodeIdentities, func(n berth.ACLNode) string {
		return fmt.Sprintf("%s (Datacenter: %s)", n.NodeName, n.Datacenter)
	}))
	var lines []string
	for _, t := range g.TemplatedPolicies {
		lines = append(lines, t.TemplateName)
		if v := t.TemplateVariables; v != nil && v.Name != "" {
			lines = append(lines, "   Name: "+v.Name)
		}
		lines = append(lines, "   Datacenters: "+datacenterText(t.Datacenters))
	}
	b.Section("Templated Policies", lines)
}

func linkText(l berth.ACLLink) string { return l.ID + " - " + l.Name }

func datacenterText(list []string) string {
	if len(list) == 0 {
		return "all"
	}
	return strings.Join(list, ", ")
}

// aclKind is a kind of object: how the commands call it, and the calls that all kinds have.
type aclKind struct {
	word, plural string
	list         func(e *cli.Env) ([]aclObject, error)
	read         func(e *cli.Env, r aclRef) (aclObject, error)
	remove       func(e *cli.Env, id string) error
}

var (
	policyKind = newKind("policy", "policies", client.ACL.Policies, newPolicy)
	roleKind   = newKind("role", "roles", client.ACL.Roles, newRole)
	tokenKind  = newKind("token", "tokens", client.ACL.Tokens, newToken)
)

func newKind[T any](word, plural string, calls func(client.ACL) client.ACLObjects[T], object func(T) aclObject) *aclKind {
	return &aclKind{
		word: word, plural: plural,
		list: func(e *cli.Env) ([]aclObject, error) {
			list, err := calls(e.Agent.ACL()).List(e.Ctx)
			objects := make([]aclObject, len(list))
			for i, x := range list {
				objects[i] = object(x)
			}
			return objects, err
		},
		read: func(e *cli.Env, r aclRef) (aclObject, error) {
			x, err := readRef(e, calls(e.Agent.ACL()), r)
			return object(x), err
		},
		remove: func(e *cli.Env, id string) error { return calls(e.Agent.ACL()).Delete(e.Ctx, id) },
	}
}

// title is the word at the beginning of a sentence.
func (k *aclKind) title() string { return strings.ToUpper(k.word[:1]) + k.word[1:] }
