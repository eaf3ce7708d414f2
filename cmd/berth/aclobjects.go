package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"berth"
	"berth/internal/text/plain"
)

// aclObject is a policy, a role or a token as the API has it.
type aclObject interface {
	ids() (id, name string)
	write(b *aclText)
}

// aclMeta is what the servers add to each object.
type aclMeta struct {
	Hash        []byte `json:",omitempty"`
	CreateIndex uint64 `json:",omitempty"`
	ModifyIndex uint64 `json:",omitempty"`
}

type aclPolicy struct {
	ID          string `json:",omitempty"`
	Name        string
	Description string
	Rules       string   `json:",omitempty"`
	Datacenters []string `json:",omitempty"`
	aclMeta
}

// aclGrants is what a role or a token gives.
type aclGrants struct {
	Policies          []berth.ACLLink    `json:",omitempty"`
	Roles             []berth.ACLLink    `json:",omitempty"` // of tokens only
	ServiceIdentities []berth.ACLService `json:",omitempty"`
	NodeIdentities    []berth.ACLNode    `json:",omitempty"`
	TemplatedPolicies []aclTemplated     `json:",omitempty"`
}

type aclTemplated struct {
	TemplateID        string `json:",omitempty"`
	TemplateName      string
	TemplateVariables *aclVariables `json:",omitempty"`
	Datacenters       []string      `json:",omitempty"`
}

type aclVariables struct {
	Name string `json:"name"`
}

type aclRole struct {
	ID          string `json:",omitempty"`
	Name        string
	Description string
	aclGrants
	aclMeta
}

type aclToken struct {
	AccessorID     string `json:",omitempty"`
	SecretID       string `json:",omitempty"`
	Description    string
	Local          bool
	CreateTime     time.Time `json:",omitzero"`
	ExpirationTime time.Time `json:",omitzero"`
	ExpirationTTL  string    `json:",omitempty"` // in requests only
	aclGrants
	aclMeta

	// Members of an answer to ?expanded.
	ExpandedPolicies      []aclPolicy `json:",omitempty"`
	ExpandedRoles         []aclRole   `json:",omitempty"`
	AgentACLDefaultPolicy string      `json:",omitempty"`
	AgentACLDownPolicy    string      `json:",omitempty"`
	ResolvedByAgent       string      `json:",omitempty"`
}

func (p *aclPolicy) ids() (string, string) { return p.ID, p.Name }
func (r *aclRole) ids() (string, string)   { return r.ID, r.Name }
func (t *aclToken) ids() (string, string)  { return t.AccessorID, t.Description }

// aclText builds the text for people. Scripts read it: it has the names and columns of Consul's commands.
type aclText struct {
	strings.Builder
	meta  bool
	list  bool // one of several objects
	width int  // of the names in front of values
}

func (b *aclText) field(name, value string) {
	fmt.Fprintf(b, "%-*s%s\n", b.width, name+":", plain.Line(value))
}

// section writes a title and lines below it, or nothing when there are none.
func (b *aclText) section(title string, lines []string) {
	if len(lines) == 0 {
		return
	}
	fmt.Fprintf(b, "%s:\n", title)
	for _, l := range lines {
		fmt.Fprintf(b, "   %s\n", plain.Line(l))
	}
}

func (m aclMeta) write(b *aclText) {
	if b.meta {
		b.field("Hash", fmt.Sprintf("%x", m.Hash))
		b.field("Create Index", fmt.Sprint(m.CreateIndex))
		b.field("Modify Index", fmt.Sprint(m.ModifyIndex))
	}
}

func (p *aclPolicy) write(b *aclText) {
	b.width = 14
	b.field("ID", p.ID)
	b.field("Name", p.Name)
	b.field("Description", p.Description)
	b.field("Datacenters", strings.Join(p.Datacenters, ", "))
	p.aclMeta.write(b)
	if !b.list {
		fmt.Fprintf(b, "Rules:\n%s\n", p.Rules)
	}
}

func (r *aclRole) write(b *aclText) {
	b.width = 14
	b.field("ID", r.ID)
	b.field("Name", r.Name)
	b.field("Description", r.Description)
	r.aclMeta.write(b)
	r.aclGrants.write(b)
}

func (t *aclToken) write(b *aclText) {
	b.width = 18
	b.field("AccessorID", t.AccessorID)
	b.field("SecretID", t.SecretID)
	b.field("Description", t.Description)
	b.field("Local", fmt.Sprint(t.Local))
	b.field("Create Time", t.CreateTime.String())
	if !t.ExpirationTime.IsZero() {
		b.field("Expiration Time", t.ExpirationTime.String())
	}
	t.aclMeta.write(b)
	t.aclGrants.write(b)
	t.writeExpanded(b)
}

// writeExpanded writes the roles and policies behind a token in full.
func (t *aclToken) writeExpanded(b *aclText) {
	if t.ResolvedByAgent == "" {
		return
	}
	for _, r := range t.ExpandedRoles {
		fmt.Fprintf(b, "\nRole Name: %s\n", plain.Line(r.Name))
		r.write(b)
	}
	for _, p := range t.ExpandedPolicies {
		fmt.Fprintf(b, "\nPolicy Name: %s\n", plain.Line(p.Name))
		p.write(b)
	}
	fmt.Fprintf(b, "\nResolved By Agent: %s\nDefault Policy: %s\nDown Policy: %s\n", t.ResolvedByAgent, t.AgentACLDefaultPolicy, t.AgentACLDownPolicy)
}

func (g *aclGrants) write(b *aclText) {
	b.section("Policies", plain.Each(g.Policies, linkText))
	b.section("Roles", plain.Each(g.Roles, linkText))
	b.section("Service Identities", plain.Each(g.ServiceIdentities, func(s berth.ACLService) string {
		return fmt.Sprintf("%s (Datacenters: %s)", s.ServiceName, datacenterText(s.Datacenters))
	}))
	b.section("Node Identities", plain.Each(g.NodeIdentities, func(n berth.ACLNode) string {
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
	b.section("Templated Policies", lines)
}

func linkText(l berth.ACLLink) string { return l.ID + " - " + l.Name }

func datacenterText(list []string) string {
	if len(list) == 0 {
		return "all"
	}
	return strings.Join(list, ", ")
}

// aclKind is a kind of object: where the API has it, and how the commands call it.
type aclKind struct {
	word string // policy
	one  string // path of one, up to its ID
	all  string // path of the list
	make func() aclObject
}

var (
	policyKind = &aclKind{"policy", "/v1/acl/policy", "/v1/acl/policies", func() aclObject { return new(aclPolicy) }}
	roleKind   = &aclKind{"role", "/v1/acl/role", "/v1/acl/roles", func() aclObject { return new(aclRole) }}
	tokenKind  = &aclKind{"token", "/v1/acl/token", "/v1/acl/tokens", func() aclObject { return new(aclToken) }}
)

// title is the word at the beginning of a sentence.
func (k *aclKind) title() string { return strings.ToUpper(k.word[:1]) + k.word[1:] }

// aclList reads all objects of a kind.
func (e *env) aclList(k *aclKind) ([]aclObject, error) {
	var raw []json.RawMessage
	if err := e.agent.Get(e.ctx, k.all, nil, &raw); err != nil {
		return nil, err
	}
	list := make([]aclObject, len(raw))
	for i, text := range raw {
		list[i] = k.make()
		if err := json.Unmarshal(text, list[i]); err != nil {
			return nil, fmt.Errorf("cannot read the answer to %s: %w", k.all, err)
		}
	}
	return list, nil
}
