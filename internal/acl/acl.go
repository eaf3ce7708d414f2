// Package acl has the rules of access control: it reads them, and decides what a token may do.
package acl

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"berth"
)

// Resource is what a rule is about.
type Resource uint8

// Resources. ACL, Keyring and Operator have no names.
const (
	ACL Resource = iota
	Agent
	Event
	Key
	Keyring
	Node
	Operator
	Query
	Service
	Session
	identity // from here on: accepted in rules, and no request needs them
	mesh
	peering
	resources // how many there are
)

var resourceNames = [resources]string{"acl", "agent", "event", "key", "keyring", "node", "operator", "query", "service", "session",
	"identity", "mesh", "peering"}

// named tells whether rules for r have names.
func (r Resource) named() bool {
	return r != ACL && r != Keyring && r != Operator && r != mesh && r != peering
}

// Level is what a rule allows. Each level includes those before it, except Deny, which allows nothing.
type Level uint8

// Levels. List is for keys only.
const (
	Deny Level = iota + 1
	Read
	List
	Write
)

var levelNames = []string{Deny: "deny", Read: "read", List: "list", Write: "write"}

// String is the resource's name in rules and errors.
func (r Resource) String() string { return resourceNames[r] }

// String is the level's name in rules and errors.
func (l Level) String() string { return levelNames[l] }

// Named finds a resource and a level by their names. A level that the resource does not have is not found.
func Named(resource, level string) (r Resource, l Level, found bool) {
	i, j := slices.Index(resourceNames[:], resource), slices.Index(levelNames, strings.ToLower(level))
	if i < 0 || j < int(Deny) || Level(j) == List && Resource(i) != Key {
		return 0, 0, false
	}
	return Resource(i), Level(j), true
}

// Rights are what one token may do, or a client without one. They never change: when the token, its roles or its policies change,
// there are new ones.
type Rights struct {
	*Rules
	Accessor string // the token's public ID
	Since    uint64 // index of the state from which on this agent knows these rights
	Off      bool   // access control is off: everything is allowed
	DryRun   bool   // missing rights are only noted, except those for ACL

	// Ended is closed when the token may have other rights. nil: any change of access control may give it others.
	Ended <-chan struct{}
}

// Off are the rights of every client while access control is off.
var Off = func() *Rights {
	r := Compile(nil, Write)
	r.tables[ACL] = r.tables[Operator] // its default is Deny
	return &Rights{Rules: r, Off: true}
}()

// Same tells whether both decide alike for the same token. It may return false for rules that are equal but were compiled apart.
func (r *Rights) Same(other *Rights) bool {
	x := *other
	x.Since, x.Ended = r.Since, r.Ended
	return *r == x
}

// Hash is how agents that are no servers know a secret.
func Hash(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

// Refusal is the error for a missing right. Clients compare its text.
func (r *Rights) Refusal(what Resource, level Level, name string) error {
	who, advice, on := "token with AccessorID '"+r.Accessor+"'", "", ""
	if r.Accessor == berth.ACLAnonymousID {
		who, advice = "anonymous token", ". The anonymous token is used implicitly when a request does not specify a token."
	}
	if what.named() && name != "" {
		on = fmt.Sprintf(" on %q", name)
	}
	return fmt.Errorf("%w: %s lacks permission '%s:%s'%s%s", berth.ErrPermissionDenied, who, what, level, on, advice)
}

// ForAgent are the rights of an agent's own requests: it writes its own node, answers commands below _rexec/, and reads
// the catalog and events.
func ForAgent(node string, byDefault Level) *Rights {
	p := &Policy{Name: "agent " + node}
	p.rules = []rule{
		{p, Agent, false, node, Read},
		{p, Event, true, "", Read},
		{p, Key, true, "_rexec/", Write},
		{p, Node, false, node, Write},
		{p, Node, true, "", Read},
		{p, Query, true, "", Read},
		{p, Service, true, "", Read},
	}
	return &Rights{Rules: Compile([]*Policy{p}, byDefault), Accessor: p.Name}
}

// ForRecovery are the rights of the token that works without servers: it controls the agent and sees the members.
func ForRecovery(node string) *Rights {
	p := &Policy{Name: "recovery of " + node}
	p.rules = []rule{{p, Agent, false, node, Write}, {p, Node, true, "", Read}}
	return &Rights{Rules: Compile([]*Policy{p}, Deny), Accessor: p.Name}
}

// ForExport adds to ForRecovery what an export of the keys and a snapshot need.
func ForExport(node string) *Rights {
	p := &Policy{Name: "export from " + node}
	p.rules = []rule{
		{p, ACL, false, "", Write},
		{p, Agent, false, node, Write},
		{p, Key, true, "", List},
		{p, Node, true, "", Read},
	}
	return &Rights{Rules: Compile([]*Policy{p}, Deny), Accessor: p.Name}
}
