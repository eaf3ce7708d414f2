package berth

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

// IDs of the objects of access control that every cluster has. No other object may have an ID that begins like theirs.
const (
	ACLReservedIDs    = "00000000-0000-0000-0000-0000000000"
	ACLManagementID   = ACLReservedIDs + "01" // policy: write everything
	ACLReadOnlyID     = ACLReservedIDs + "02" // policy: read everything
	ACLAnonymousID    = ACLReservedIDs + "02" // token: for requests without one
	ACLAnonymousToken = "anonymous"           // its SecretID

	ACLManagementName = "global-management"
	ACLReadOnlyName   = "builtin/global-read-only"
)

// ACLPolicy is a named set of rules.
type ACLPolicy struct {
	ID          string
	Name        string
	Description string   `json:",omitempty"`
	Rules       string   `json:",omitempty"`
	Datacenters []string `json:",omitempty"` // where it holds; empty: everywhere
	CreateIndex uint64
	ModifyIndex uint64
}

// ACLLink names a policy or a role. Stored links have the ID only, because names can change. Clients may give either.
type ACLLink struct {
	ID   string `json:",omitempty"`
	Name string `json:",omitempty"`
}

// ACLService stands for the rules that an instance of a service needs.
type ACLService struct {
	ServiceName string
	Datacenters []string `json:",omitempty"`
}

// ACLNode stands for the rules that an agent of Consul needs. It holds in one datacenter.
type ACLNode struct {
	NodeName   string
	Datacenter string
}

// ACLTemplate stands for the rules of a template (`acl.Templates`) with its variable filled in.
type ACLTemplate struct {
	TemplateName string
	Name         string   `json:",omitempty"` // the variable "name"
	Datacenters  []string `json:",omitempty"`
}

// ACLGrants is what a role or a token gives: the rules of all members together.
type ACLGrants struct {
	Policies  []ACLLink
	Services  []ACLService
	Nodes     []ACLNode
	Templates []ACLTemplate
}

// ACLRole is a named set of grants for several tokens.
type ACLRole struct {
	ID          string
	Name        string
	Description string
	Grants      ACLGrants
	CreateIndex uint64
	ModifyIndex uint64
}

// ACLToken is what a client shows to be allowed something. Servers have its SecretID; other agents have only the hash of
// it, by which they recognise the token.
type ACLToken struct {
	AccessorID  string // public
	SecretID    string // what the client sends
	SecretHash  string // `acl.Hash` of SecretID, where that is missing
	Description string
	Grants      ACLGrants
	Roles       []ACLLink
	Local       bool  // valid only in the datacenter where it was made
	Created     int64 // Unix nanoseconds
	Expires     int64 // Unix nanoseconds; 0: never
	CreateIndex uint64
	ModifyIndex uint64
}

// ManagementToken returns a new token that may do everything. With secret "" it gets one.
func ManagementToken(secret, description string) *ACLToken {
	if secret == "" {
		secret = NewUUID()
	}
	return &ACLToken{AccessorID: NewUUID(), SecretID: secret, Description: description, Grants: ACLGrants{Policies: []ACLLink{{ID: ACLManagementID}}}}
}

// Modes of access control.
const (
	ACLOff    = "off"     // everything is allowed, and no token is looked at
	ACLAllow  = "allow"   // what no rule names is allowed
	ACLDeny   = "deny"    // what no rule names is refused
	ACLDryRun = "dry-run" // as allow, and what deny would refuse is noted
)

// ACLStatus is what a datacenter knows about its access control as a whole.
type ACLStatus struct {
	Mode         string            // in force
	Wanted       map[string]string // mode in the configuration of each living server, by node
	Bootstrapped uint64            // index at which the first management token was made; 0: not yet
	Primary      string            // datacenter where shared objects are written
	OldAgents    []string          `json:",omitempty"` // not known to support access control, whose mode waits for them
}

// ACLReplication says how far a datacenter has copied the shared objects of the primary one.
type ACLReplication struct {
	Enabled          bool
	Running          bool
	SourceDatacenter string
	Index            uint64 `json:"-"` // of the primary datacenter's objects
	LastSuccess      time.Time
	LastError        time.Time
	LastErrorMessage string
}

// Verbs of an ACLOp.
const (
	ACLCreate = "create"
	ACLUpdate = "update"
	ACLDelete = "delete"
)

// ACLOp changes one object. Exactly one of Policy, Role and Token is set; to delete one, only its ID is needed.
type ACLOp struct {
	Verb   string
	Policy *ACLPolicy `json:",omitempty"`
	Role   *ACLRole   `json:",omitempty"`
	Token  *ACLToken  `json:",omitempty"`
}

// ACLUse is a request that mode deny would have refused, and how often it came.
type ACLUse struct {
	Accessor string // of the token, or unknown: and the beginning of its hash
	Endpoint string // method and path as in the table of endpoints
	Resource string
	Level    string
	Name     string // "*": a list from which something would be missing
	Count    uint64
	First    int64 // Unix seconds
	Last     int64
}

// What follows are the rules that hold whatever else is stored. Clients compare the texts.

var (
	policyName   = regexp.MustCompile(`^[A-Za-z0-9_-]+(/[A-Za-z0-9_-]*)?$`)
	roleName     = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)
	identityName = regexp.MustCompile(`^[a-z0-9]([a-z0-9_-]*[a-z0-9])?$`)
)

// Validate says why a policy cannot be stored. `acl.Parse` checks its rules.
func (p *ACLPolicy) Validate() error {
	const invalid = "Invalid Policy: invalid Name. "
	switch {
	case p.Name == "":
		return Rejected("Invalid Policy: no Name is set")
	case p.ID == ACLReadOnlyID && p.Name == ACLReadOnlyName:
		return nil
	case strings.HasPrefix(p.Name, "/") || strings.HasPrefix(p.Name, "builtin/"):
		return Rejected(invalid + "Names cannot be prefixed with '/' or 'builtin/'")
	case len(p.Name) > 128:
		return Rejected(invalid + "Length must be greater than 0 and less than 128")
	case !policyName.MatchString(p.Name):
		return Rejected(invalid + "Only alphanumeric characters, a single '/', '-' and '_' are allowed")
	}
	return nil
}

// Validate says why a role cannot be stored.
func (r *ACLRole) Validate() error {
	if r.Name == "" {
		return Rejected("Invalid Role: no Name is set")
	}
	if len(r.Name) > 256 || !roleName.MatchString(r.Name) {
		return Rejected("Invalid Role: invalid Name. Only alphanumeric characters, '-' and '_' are allowed")
	}
	return r.Grants.validate("role", false)
}

// minTokenLife is how long a token with an end must live at least.
const minTokenLife = time.Minute

// Validate says why a token cannot be stored.
func (t *ACLToken) Validate() error {
	if t.AccessorID != ACLAnonymousID {
		if err := checkTokenID("AccessorID", t.AccessorID); err != nil {
			return err
		}
	}
	if t.SecretID == "" {
		return Rejected("Invalid Token: no SecretID is set")
	}
	// A client that computed the end from a TTL did so a moment before the token was made.
	switch life := time.Duration(t.Expires - t.Created).Round(time.Second); {
	case t.Expires == 0:
	case life < 0:
		return Rejected("ExpirationTime cannot be before CreateTime")
	case life < minTokenLife:
		return Rejected(fmt.Sprintf("ExpirationTime cannot be less than %v in the future (was %v)", minTokenLife, life))
	}
	return t.Grants.validate("token", t.Local)
}

// ValidateSecret says why a client may not make a token with this SecretID. Only the one of acl.tokens.initial_management may be any text.
func (t *ACLToken) ValidateSecret() error { return checkTokenID("SecretID", t.SecretID) }

func checkTokenID(what, id string) error {
	switch {
	case !IsUUID(id):
		return Rejected("Invalid Token: " + what + " - not a valid UUID")
	case strings.HasPrefix(id, ACLReservedIDs):
		return Rejected(fmt.Sprintf("Invalid Token: %s - UUIDs with the prefix %q are reserved", what, ACLReservedIDs))
	}
	return nil
}

// validate checks the grants of a role or a token.
func (g *ACLGrants) validate(of string, local bool) error {
	for _, s := range g.Services {
		if err := checkIdentity("Service", "service name", s.ServiceName, of); err != nil {
			return err
		}
		if local && len(s.Datacenters) > 0 {
			return Rejected(fmt.Sprintf("Service identity %q cannot specify a list of datacenters on a local token", s.ServiceName))
		}
	}
	for _, n := range g.Nodes {
		if err := checkIdentity("Node", "node name", n.NodeName, of); err != nil {
			return err
		}
		if n.Datacenter == "" {
			return Rejected("Node identity is missing the datacenter field on this " + of)
		}
	}
	for _, t := range g.Templates {
		if local && len(t.Datacenters) > 0 {
			return Rejected(fmt.Sprintf("Templated policy %q cannot specify a list of datacenters on a local token", t.TemplateName))
		}
	}
	return nil
}

func checkIdentity(kind, field, name, of string) error {
	if name == "" {
		return Rejected(kind + " identity is missing the " + field + " field on this " + of)
	}
	if ValidIdentityName(name) {
		return nil
	}
	if of == "token" {
		kind = fmt.Sprintf("%s identity %q", kind, name)
	} else {
		kind += " identity"
	}
	return Rejected(kind + " has an invalid name. Only lowercase alphanumeric characters, '-' and '_' are allowed")
}

// ValidIdentityName tells whether an identity or a template may have this name of a service or node.
func ValidIdentityName(name string) bool { return len(name) <= 256 && identityName.MatchString(name) }
