package apitypes

import (
	"time"

	"berth"
)

// ACLPolicy is a policy as clients see it.
type ACLPolicy struct {
	ID          string
	Name        string
	Description string
	Rules       string
	Datacenters []string `json:",omitempty"`
	Hash        []byte
	CreateIndex uint64
	ModifyIndex uint64
}

// ACLPolicyEntry is a policy in a list.
type ACLPolicyEntry struct {
	ID          string
	Name        string
	Description string
	Datacenters []string
	Hash        []byte
	CreateIndex uint64
	ModifyIndex uint64
}

// ACLGrants are the lists that roles and tokens have in common, as clients see them.
type ACLGrants struct {
	Policies          []berth.ACLLink      `json:",omitempty"`
	ServiceIdentities []berth.ACLService   `json:",omitempty"`
	NodeIdentities    []berth.ACLNode      `json:",omitempty"`
	TemplatedPolicies []ACLTemplatedPolicy `json:",omitempty"`
}

// ACLTemplatedPolicy is a templated policy of a role or token.
type ACLTemplatedPolicy struct {
	TemplateID        string `json:",omitempty"`
	TemplateName      string
	TemplateVariables *ACLTemplateVariables `json:",omitempty"`
	Datacenters       []string              `json:",omitempty"`
}

// ACLTemplateVariables are the arguments of a templated policy.
type ACLTemplateVariables struct {
	Name string `json:"name,omitempty"`
}

// ACLRole is a role as clients see it.
type ACLRole struct {
	ID          string
	Name        string
	Description string
	ACLGrants
	Hash        []byte
	CreateIndex uint64
	ModifyIndex uint64
}

// ACLToken is a token as clients see it.
type ACLToken struct {
	AccessorID  string
	SecretID    string
	Description string
	ACLGrants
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

// ACLExpandedToken is a token with its policies and roles, as ?expanded returns it.
type ACLExpandedToken struct {
	ACLToken
	ExpandedPolicies          []*ACLPolicy
	ExpandedRoles             []*ACLRole
	NamespaceDefaultPolicyIDs []string
	NamespaceDefaultRoleIDs   []string
	AgentACLDefaultPolicy     string
	AgentACLDownPolicy        string
	ResolvedByAgent           string
}

// ACLManagementToken is a new management token, as Consul answers with it.
type ACLManagementToken struct {
	ID string
	ACLToken
}

// ACLBootstrapRequest is the optional body of /v1/acl/bootstrap.
type ACLBootstrapRequest struct{ BootstrapSecret string }

// ACLReplication is the response of /v1/acl/replication.
type ACLReplication struct {
	berth.ACLReplication
	ReplicationType      string
	ReplicatedIndex      uint64
	ReplicatedRoleIndex  uint64
	ReplicatedTokenIndex uint64
}

// ACLProposal is the response of /v1/acl/propose.
type ACLProposal struct{ Rules string }

// ACLQuestion asks whether a token allows something.
type ACLQuestion struct {
	Resource string
	Segment  string `json:",omitempty"`
	Access   string
}

// ACLAnswer says so, and which rule decided.
type ACLAnswer struct {
	ACLQuestion
	Allow  bool
	Policy string `json:",omitempty"`
	Rule   string `json:",omitempty"`
}

// ACLTemplate is a template as clients see it.
type ACLTemplate struct {
	TemplateName string
	Schema       string
	Template     string
	Description  string
}
