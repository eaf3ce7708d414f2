package client

import (
	"cmp"
	"time"

	"berth"
	"berth/internal/apitypes"
)

// The API writes every field of a policy, role or token. Requests, and the JSON that the commands print, have a compact
// form without the fields that are not set. The types here only encode it: responses are read into those of package apitypes.

// CompactPolicy returns what encodes as the compact JSON of a policy.
func CompactPolicy(p apitypes.ACLPolicy) any {
	return struct {
		ID                string `json:",omitempty"`
		Name, Description string
		Rules             string   `json:",omitempty"`
		Datacenters       []string `json:",omitempty"`
		compactMeta
	}{p.ID, p.Name, p.Description, p.Rules, p.Datacenters, compactMeta{p.Hash, p.CreateIndex, p.ModifyIndex}}
}

// CompactRole returns what encodes as the compact JSON of a role.
func CompactRole(r apitypes.ACLRole) any {
	return struct {
		ID                string `json:",omitempty"`
		Name, Description string
		compactGrants
		compactMeta
	}{r.ID, r.Name, r.Description, newCompactGrants(r.ACLGrants, nil), compactMeta{r.Hash, r.CreateIndex, r.ModifyIndex}}
}

// CompactToken returns what encodes as the compact JSON of a token.
func CompactToken(t apitypes.ACLExpandedToken) any {
	return compactToken{
		AccessorID: t.AccessorID, SecretID: t.SecretID, Description: t.Description, Local: t.Local,
		CreateTime: t.CreateTime, ExpirationTime: Expiry(t.ACLToken),
		ExpirationTTL:         when(t.ExpirationTTL != 0, t.ExpirationTTL.D().String()),
		compactGrants:         newCompactGrants(t.ACLGrants, t.Roles),
		compactMeta:           compactMeta{t.Hash, t.CreateIndex, t.ModifyIndex},
		ExpandedPolicies:      compactAll(t.ExpandedPolicies, CompactPolicy),
		ExpandedRoles:         compactAll(t.ExpandedRoles, CompactRole),
		AgentACLDefaultPolicy: t.AgentACLDefaultPolicy, AgentACLDownPolicy: t.AgentACLDownPolicy,
		ResolvedByAgent: t.ResolvedByAgent,
	}
}

// Expiry returns when a token expires, or the zero time if it does not.
func Expiry(t apitypes.ACLToken) time.Time { return *cmp.Or(t.ExpirationTime, new(time.Time)) }

type compactToken struct {
	AccessorID, SecretID       string `json:",omitempty"`
	Description                string
	Local                      bool
	CreateTime, ExpirationTime time.Time `json:",omitzero"`
	ExpirationTTL              string    `json:",omitempty"`
	compactGrants
	compactMeta
	ExpandedPolicies, ExpandedRoles                            []any  `json:",omitempty"`
	AgentACLDefaultPolicy, AgentACLDownPolicy, ResolvedByAgent string `json:",omitempty"`
}

type compactMeta struct {
	Hash                     []byte `json:",omitempty"`
	CreateIndex, ModifyIndex uint64 `json:",omitempty"`
}

type compactGrants struct {
	Policies, Roles   []berth.ACLLink    `json:",omitempty"`
	ServiceIdentities []berth.ACLService `json:",omitempty"`
	NodeIdentities    []berth.ACLNode    `json:",omitempty"`
	TemplatedPolicies []compactTemplated `json:",omitempty"`
}

type compactTemplated struct {
	TemplateID        string `json:",omitempty"`
	TemplateName      string
	TemplateVariables *compactVariables `json:",omitempty"`
	Datacenters       []string          `json:",omitempty"`
}

// compactVariables has the name even if it is empty.
type compactVariables struct {
	Name string `json:"name"`
}

func newCompactGrants(g apitypes.ACLGrants, roles []berth.ACLLink) compactGrants {
	c := compactGrants{g.Policies, roles, g.ServiceIdentities, g.NodeIdentities, nil}
	for _, t := range g.TemplatedPolicies {
		c.TemplatedPolicies = append(c.TemplatedPolicies,
			compactTemplated{t.TemplateID, t.TemplateName, (*compactVariables)(t.TemplateVariables), t.Datacenters})
	}
	return c
}

func compactAll[T any](list []*T, compact func(T) any) (all []any) {
	for _, x := range list {
		all = append(all, compact(*cmp.Or(x, new(T))))
	}
	return all
}
