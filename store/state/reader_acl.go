package state

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"berth"
	"berth/internal/acl"

	"github.com/hashicorp/go-memdb"
)

// Every cluster has these objects. They have rows only after somebody changed them, so that clusters without access control have
// nothing that older versions cannot read.
var (
	builtinPolicies = []*berth.ACLPolicy{
		{ID: berth.ACLManagementID, Name: berth.ACLManagementName, Description: "Built-in policy: read and write everything", CreateIndex: 1, ModifyIndex: 1},
		{ID: berth.ACLReadOnlyID, Name: berth.ACLReadOnlyName, Description: "Built-in policy: read everything", CreateIndex: 1, ModifyIndex: 1},
	}
	anonymous     = &berth.ACLToken{AccessorID: berth.ACLAnonymousID, SecretID: berth.ACLAnonymousToken, Description: "Anonymous Token", CreateIndex: 1, ModifyIndex: 1}
	anonymousHash = acl.Hash(berth.ACLAnonymousToken)
)

// aclIndex is the index of all reads about access control, and watches all that they show.
func (r *Reader) aclIndex(ws memdb.WatchSet) uint64 {
	get[signal](r.db, ws, tableSignals, joinKey(signalACL))
	return r.globals(nil).ACL
}

// ACLChanged returns a channel that is closed at the next change of access control.
func (r *Reader) ACLChanged() <-chan struct{} {
	_, watch := r.db.trees[tableSignals].Get(joinKey(signalACL))
	return watch.Changed()
}

// ACLIndex is the index of the last change of access control.
func (r *Reader) ACLIndex() uint64 { return r.aclIndex(nil) }

// policies yields all policies, those without a row first.
func (r *Reader) policies() iter.Seq[*berth.ACLPolicy] {
	return func(yield func(*berth.ACLPolicy) bool) {
		for _, p := range builtinPolicies {
			if get[berth.ACLPolicy](r.db, nil, tableACLPolicies, aclKey(p.ID)) == nil && !yield(withRules(p)) {
				return
			}
		}
		for p := range each[berth.ACLPolicy](r.db, nil, tableACLPolicies, nil) {
			if !yield(withRules(p)) {
				return
			}
		}
	}
}

// withRules gives the built-in policies the rules of this version.
func withRules(p *berth.ACLPolicy) *berth.ACLPolicy {
	if !strings.HasPrefix(p.ID, berth.ACLReservedIDs) {
		return p
	}
	c := *p
	if c.Rules = acl.ReadOnlyRules; c.ID == berth.ACLManagementID {
		c.Rules = acl.ManagementRules
	}
	return &c
}

// ACLPolicies returns all policies, by name.
func (r *Reader) ACLPolicies(ws memdb.WatchSet) (uint64, []*berth.ACLPolicy) {
	return r.aclIndex(ws), slices.SortedFunc(r.policies(), func(a, b *berth.ACLPolicy) int { return strings.Compare(a.Name, b.Name) })
}

// ACLPolicy returns one policy, nil when there is none.
func (r *Reader) ACLPolicy(id string) *berth.ACLPolicy {
	if p := get[berth.ACLPolicy](r.db, nil, tableACLPolicies, aclKey(id)); p != nil {
		return withRules(p)
	}
	if i := slices.IndexFunc(builtinPolicies, func(p *berth.ACLPolicy) bool { return p.ID == id }); i >= 0 {
		return withRules(builtinPolicies[i])
	}
	return nil
}

// ACLRoles returns all roles, by name.
func (r *Reader) ACLRoles(ws memdb.WatchSet) (uint64, []*berth.ACLRole) {
	var all []*berth.ACLRole
	for row := range each[berth.ACLRole](r.db, nil, tableACLRoles, nil) {
		all = append(all, r.namedRole(row))
	}
	slices.SortFunc(all, func(a, b *berth.ACLRole) int { return strings.Compare(a.Name, b.Name) })
	return r.aclIndex(ws), all
}

// ACLRole returns one role, nil when there is none.
func (r *Reader) ACLRole(id string) *berth.ACLRole {
	if row := get[berth.ACLRole](r.db, nil, tableACLRoles, aclKey(id)); row != nil {
		return r.namedRole(row)
	}
	return nil
}

// ACLTokens returns the tokens whose time is not over at now, by AccessorID.
func (r *Reader) ACLTokens(ws memdb.WatchSet, now int64) (uint64, []*berth.ACLToken) {
	var all []*berth.ACLToken
	if get[berth.ACLToken](r.db, nil, tableACLTokens, aclKey(berth.ACLAnonymousID)) == nil {
		all = append(all, anonymous)
	}
	for row := range each[berth.ACLToken](r.db, nil, tableACLTokens, nil) {
		if row.Expires == 0 || row.Expires > now {
			all = append(all, r.named(row))
		}
	}
	return r.aclIndex(ws), all
}

// ACLToken returns one token, nil when there is none or its time is over at now.
func (r *Reader) ACLToken(ws memdb.WatchSet, accessor string, now int64) (uint64, *berth.ACLToken) {
	row := r.token(accessor)
	if row == nil || row.Expires > 0 && row.Expires <= now {
		return r.aclIndex(ws), nil
	}
	return r.aclIndex(ws), r.named(row)
}

// token returns a token as it is stored.
func (r *Reader) token(accessor string) *berth.ACLToken {
	row := get[berth.ACLToken](r.db, nil, tableACLTokens, aclKey(accessor))
	if row == nil && accessor == berth.ACLAnonymousID {
		return anonymous
	}
	return row
}

// TokenByHash returns the token whose SecretID has a hash, also after its time. Its links may lead nowhere.
func (r *Reader) TokenByHash(hash string) *berth.ACLToken {
	if hash == anonymousHash {
		return r.token(berth.ACLAnonymousID)
	}
	if len(hash) < hashStart {
		return nil
	}
	if row := get[secrets](r.db, nil, tableACLSecrets, key(hash[:hashStart])); row != nil {
		if i := slices.IndexFunc(row.tokens, func(t *berth.ACLToken) bool { return hashOf(t) == hash }); i >= 0 {
			return row.tokens[i]
		}
	}
	return nil
}

// ACLObjectsOf returns the objects that decide what a token may do, as berth.Change names them. Those that it links
// count also while they do not exist.
func (r *Reader) ACLObjectsOf(t *berth.ACLToken) []string {
	objects := []string{settingsObject, fold(t.AccessorID)}
	add := func(links []berth.ACLLink) {
		for _, l := range links {
			objects = append(objects, fold(l.ID))
		}
	}
	add(t.Grants.Policies)
	add(t.Roles)
	for _, l := range t.Roles {
		if role := get[berth.ACLRole](r.db, nil, tableACLRoles, aclKey(l.ID)); role != nil {
			add(role.Grants.Policies)
		}
	}
	return objects
}

// ExpiredTokens returns the tokens whose time is over at now, and when the next one's is; 0: never.
func (r *Reader) ExpiredTokens(now int64) (accessors []string, next int64) {
	for t := range each[berth.ACLToken](r.db, nil, tableACLTokens, nil) {
		switch {
		case t.Expires == 0:
		case t.Expires <= now:
			accessors = append(accessors, t.AccessorID)
		case next == 0 || t.Expires < next:
			next = t.Expires
		}
	}
	return accessors, next
}

// ACLSettings returns what the datacenter has decided.
func (r *Reader) ACLSettings() ACLSettings {
	if s := get[ACLSettings](r.db, nil, tableACLSettings, globalsKey()); s != nil {
		return *s
	}
	return ACLSettings{}
}

// ACLUses returns what mode deny would have refused.
func (r *Reader) ACLUses(ws memdb.WatchSet) (uint64, []*berth.ACLUse) {
	return r.globals(nil).ACLUses, slices.Collect(each[berth.ACLUse](r.db, ws, tableACLUses, nil))
}

// findPolicy returns the ID of the policy that a link means, "" when there is none.
func (r *Reader) findPolicy(l berth.ACLLink) string {
	if p := r.ACLPolicy(l.ID); p != nil || l.ID != "" {
		return cmp.Or(p, &berth.ACLPolicy{}).ID
	}
	if named := r.policiesNamed(l.Name); len(named) > 0 {
		return named[0].ID
	}
	return ""
}

// policiesNamed returns the policies with a name, in the order of policies. There can be several while they are copied from
// another datacenter.
func (r *Reader) policiesNamed(name string) (found []*berth.ACLPolicy) {
	for _, p := range builtinPolicies {
		if fold(p.Name) == fold(name) && get[berth.ACLPolicy](r.db, nil, tableACLPolicies, aclKey(p.ID)) == nil {
			found = append(found, p)
		}
	}
	for p := range each[berth.ACLPolicy](r.db, nil, policiesByName, joinKey(fold(name))) {
		if fold(p.Name) == fold(name) { // a zero byte in name reaches into the ID
			found = append(found, p)
		}
	}
	return found
}

// rolesNamed is policiesNamed for roles.
func (r *Reader) rolesNamed(name string) (found []*berth.ACLRole) {
	for role := range each[berth.ACLRole](r.db, nil, rolesByName, joinKey(fold(name))) {
		if fold(role.Name) == fold(name) {
			found = append(found, role)
		}
	}
	return found
}

// findRole is findPolicy for roles.
func (r *Reader) findRole(l berth.ACLLink) string {
	if l.ID != "" {
		return cmp.Or(get[berth.ACLRole](r.db, nil, tableACLRoles, aclKey(l.ID)), &berth.ACLRole{}).ID
	}
	if named := r.rolesNamed(l.Name); len(named) > 0 {
		return named[0].ID
	}
	return ""
}

// named returns a token with the present names in its links, and without the links to what was deleted. So a deletion does not
// have to rewrite all tokens.
func (r *Reader) named(t *berth.ACLToken) *berth.ACLToken {
	c := *t
	c.Grants.Policies, c.Roles = r.policyLinks(t.Grants.Policies), nil
	for _, l := range t.Roles {
		if row := get[berth.ACLRole](r.db, nil, tableACLRoles, aclKey(l.ID)); row != nil {
			c.Roles = append(c.Roles, berth.ACLLink{ID: row.ID, Name: row.Name})
		}
	}
	return &c
}

func (r *Reader) namedRole(row *berth.ACLRole) *berth.ACLRole {
	c := *row
	c.Grants.Policies = r.policyLinks(row.Grants.Policies)
	return &c
}

func (r *Reader) policyLinks(all []berth.ACLLink) (out []berth.ACLLink) {
	for _, l := range all {
		if p := r.ACLPolicy(l.ID); p != nil {
			out = append(out, berth.ACLLink{ID: p.ID, Name: p.Name})
		}
	}
	return out
}

// ACLShared are the objects of access control that all datacenters have, as they are stored.
type ACLShared struct {
	Index   uint64 // of access control in their datacenter
	Objects []berth.ACLOp
}

// ACLShared returns the shared objects: policies, then roles, then tokens.
func (r *Reader) ACLShared() ACLShared {
	out := ACLShared{Index: r.aclIndex(nil)}
	for p := range each[berth.ACLPolicy](r.db, nil, tableACLPolicies, nil) {
		out.Objects = append(out.Objects, berth.ACLOp{Verb: berth.ACLUpdate, Policy: p})
	}
	for x := range each[berth.ACLRole](r.db, nil, tableACLRoles, nil) {
		out.Objects = append(out.Objects, berth.ACLOp{Verb: berth.ACLUpdate, Role: x})
	}
	for t := range each[berth.ACLToken](r.db, nil, tableACLTokens, nil) {
		if !t.Local {
			out.Objects = append(out.Objects, berth.ACLOp{Verb: berth.ACLUpdate, Token: t})
		}
	}
	return out
}
