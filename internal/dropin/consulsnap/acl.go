package consulsnap

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/acl/policytext"
)

// grantee has the fields that roles and tokens share.
type grantee struct {
	Description       string
	Policies          []berth.ACLLink
	ServiceIdentities []berth.ACLService
	NodeIdentities    []berth.ACLNode
	TemplatedPolicies []struct {
		TemplateName      string
		TemplateVariables struct{ Name string }
		Datacenters       []string
	}
	CreateIndex, ModifyIndex uint64
}

type role struct {
	grantee
	ID, Name string
}

type token struct {
	grantee
	AccessorID, SecretID       string
	Roles                      []berth.ACLLink
	Local                      bool
	CreateTime, ExpirationTime []byte // time.Time.MarshalBinary
	Rules                      string // of a legacy token
}

func (r *reader) policy(p *berth.ACLPolicy) error {
	if strings.HasPrefix(p.ID, berth.ACLReservedIDs) {
		p.Rules, p.Datacenters = "", nil // berth supplies the rules of built-in policies
	} else if _, err := policytext.ParseStored(p.Name, p.Rules); err != nil {
		// Leaving it out could lift a deny rule.
		r.Warnings.add("policies whose tokens are refused until the rules are corrected",
			fmt.Sprintf("%s: %v", p.Name, err))
	}
	r.noteDatacenters("policy "+p.Name, p.Datacenters...)
	r.Policies = append(r.Policies, p)
	return nil
}

func (r *reader) role(in *role) error {
	r.Roles = append(r.Roles, &berth.ACLRole{
		ID: in.ID, Name: in.Name, Description: in.Description,
		Grants:      r.grants("role "+in.Name, &in.grantee),
		CreateIndex: in.CreateIndex, ModifyIndex: in.ModifyIndex,
	})
	return nil
}

func (r *reader) token(in *token) error {
	if in.AccessorID == "" || in.Rules != "" {
		r.LeftOut.add(legacyTokens, in.AccessorID)
		return nil
	}
	created, errCreated := unixNano(in.CreateTime)
	expires, errExpires := unixNano(in.ExpirationTime)
	if err := cmp.Or(errCreated, errExpires); err != nil {
		return fmt.Errorf("token %q: %w", in.AccessorID, err)
	}
	r.Tokens = append(r.Tokens, &berth.ACLToken{
		AccessorID: in.AccessorID, SecretID: in.SecretID, Description: in.Description,
		Grants: r.grants("token "+in.AccessorID, &in.grantee), Roles: byID(in.Roles),
		Local: in.Local, Created: created, Expires: expires,
		CreateIndex: in.CreateIndex, ModifyIndex: in.ModifyIndex,
	})
	return nil
}

func (r *reader) authMethod(in *struct{ Name string }) error {
	r.LeftOut.add("ACL auth methods", in.Name)
	return nil
}

func (r *reader) grants(owner string, in *grantee) berth.ACLGrants {
	g := berth.ACLGrants{
		Policies: byID(in.Policies), Services: in.ServiceIdentities, Nodes: in.NodeIdentities,
	}
	for _, s := range g.Services {
		r.noteDatacenters(owner, s.Datacenters...)
	}
	for _, n := range g.Nodes {
		r.noteDatacenters(owner, n.Datacenter)
	}
	for _, p := range in.TemplatedPolicies {
		t := berth.ACLTemplate{TemplateName: p.TemplateName, Datacenters: p.Datacenters}
		t.Name = p.TemplateVariables.Name
		if _, err := acl.Expand(t); err != nil { // templates only allow, so dropping one is safe
			r.LeftOut.add("unsupported templated policies", t.TemplateName+" of "+owner)
			continue
		}
		r.noteDatacenters(owner, t.Datacenters...)
		g.Templates = append(g.Templates, t)
	}
	return g
}

func (r *reader) noteDatacenters(owner string, datacenters ...string) {
	if len(datacenters) > 0 {
		r.Warnings.add("ACL rules that apply only in the datacenters that they name",
			owner+": "+strings.Join(datacenters, " "))
	}
}

// byID drops the names of links, which may be out of date.
func byID(links []berth.ACLLink) []berth.ACLLink {
	for i := range links {
		links[i].Name = ""
	}
	return links
}

// unixNano returns 0 only for an absent time.
func unixNano(encoded []byte) (int64, error) {
	if len(encoded) == 0 {
		return 0, nil
	}
	var t time.Time
	if err := t.UnmarshalBinary(encoded); err != nil || t.IsZero() {
		return 0, err
	}
	return max(int64(t.Sub(time.Unix(0, 0))), 1), nil // Sub saturates where UnixNano overflows
}
