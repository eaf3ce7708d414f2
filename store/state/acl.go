package state

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/internal/acl"
)

// ACLSettings are what the datacenter has decided about access control as a whole. Members are empty until then.
type ACLSettings struct {
	Mode         string   // in force
	Bootstrapped uint64   // index at which the first management token was made
	Initial      []string // hashes of the values of acl.tokens.initial_management that have given a token
	Source       string   // datacenter that the shared objects are copied from
}

// MayBootstrap refuses a second bootstrap.
func (s *ACLSettings) MayBootstrap() error {
	if s.Bootstrapped == 0 {
		return nil
	}
	return &berth.InvalidError{Status: 403, Text: fmt.Sprintf(
		"Permission denied: ACL bootstrap no longer allowed (reset index: %d); on a server run: berth acl reset", s.Bootstrapped)}
}

// aclKey is the key of a policy, a role or a token.
func aclKey(id string) key {
	if berth.IsUUID(id) {
		if b, err := hex.DecodeString(strings.ReplaceAll(id, "-", "")); err == nil {
			return b // less than half as long
		}
	}
	return joinKey(id)
}

// secrets are the tokens whose hashes have the same beginning. An index of all hashes would take more memory than the tokens.
type secrets struct {
	tokens []*berth.ACLToken
}

// hashStart is how many characters of a hash are the key of secrets.
const hashStart = 3

// hashOf is the hash of a token's SecretID.
func hashOf(t *berth.ACLToken) string {
	if t.SecretID == "" {
		return t.SecretHash
	}
	return acl.Hash(t.SecretID)
}

// public is a token for agents that are no servers: without its SecretID.
func public(t *berth.ACLToken) *berth.ACLToken {
	if t.SecretID == "" {
		return t
	}
	c := *t
	c.SecretID, c.SecretHash = "", hashOf(t)
	return &c
}

// putACL stores or removes one row.
func (t *rows) putACL(idx uint64, d Delta) {
	switch {
	case d.Policy != nil:
		replace(t, tableACLPolicies, aclKey(d.Policy.ID), d.Policy, d.Deleted)
	case d.Role != nil:
		replace(t, tableACLRoles, aclKey(d.Role.ID), d.Role, d.Deleted)
	case d.Token != nil:
		k := aclKey(d.Token.AccessorID)
		if old := lookup[berth.ACLToken](t, tableACLTokens, k); old != nil {
			t.putSecret(old, nil)
		}
		if !d.Deleted {
			t.putSecret(nil, d.Token)
		}
		replace(t, tableACLTokens, k, d.Token, d.Deleted)
		d.Token = public(d.Token)
	case d.ACLSettings != nil:
		replace(t, tableACLSettings, globalsKey(), d.ACLSettings, d.Deleted)
	}
	t.pending.Deltas = append(t.pending.Deltas, d)
	t.raise(&t.g.ACL, idx)
}

// replace stores a row, or removes the one with its key.
func replace(t *rows, in table, k key, row any, deleted bool) {
	if !deleted {
		t.insert(in, k, row)
	} else {
		t.remove(in, k)
	}
}

// putSecret removes a token from secrets, or adds one.
func (t *rows) putSecret(old, added *berth.ACLToken) {
	k := hashOf(cmp.Or(old, added))[:hashStart]
	row := &secrets{}
	if was := lookup[secrets](t, tableACLSecrets, key(k)); was != nil {
		row.tokens = slices.DeleteFunc(slices.Clone(was.tokens), func(o *berth.ACLToken) bool { return o == old })
	}
	if added != nil {
		row.tokens = append(row.tokens, added)
	}
	replace(t, tableACLSecrets, key(k), row, len(row.tokens) == 0)
}

// read reads what t has written so far.
func (t *rows) read() *Reader { return &Reader{db: t.db} }

// ACL changes one policy, role or token, and returns it as it is stored.
func (t *Tx) ACL(idx uint64, now int64, op *berth.ACLOp) (out berth.ACLOp, err error) {
	t.began(idx)
	out.Verb = op.Verb
	known := op.Verb == berth.ACLCreate || op.Verb == berth.ACLUpdate || op.Verb == berth.ACLDelete
	switch c := (command{t, idx, now}); {
	case known && op.Policy != nil:
		out.Policy, err = c.writePolicy(op.Verb, *op.Policy)
	case known && op.Role != nil:
		out.Role, err = c.writeRole(op.Verb, *op.Role)
	case known && op.Token != nil:
		if op.Verb == berth.ACLCreate {
			err = op.Token.ValidateSecret()
		}
		if err == nil {
			out.Token, err = c.writeToken(op.Verb, *op.Token)
		}
	default:
		err = berth.Rejected("unknown operation of access control: " + op.Verb)
	}
	return out, err
}

func (t command) writePolicy(verb string, row berth.ACLPolicy) (*berth.ACLPolicy, error) {
	r := t.read()
	old := r.ACLPolicy(row.ID)
	builtin := strings.HasPrefix(row.ID, berth.ACLReservedIDs)
	if verb == berth.ACLDelete {
		if old == nil {
			return nil, berth.ErrACLNotFound
		}
		if builtin {
			return nil, berth.Rejected("Delete operation not permitted on the builtin " + old.Name + " policy")
		}
		t.putACL(t.idx, Delta{Deleted: true, Policy: &berth.ACLPolicy{ID: old.ID}})
		return old, nil
	}
	if err := checkVerb(verb, "Policy ID", row.ID, old != nil, "cannot find policy "+row.ID); err != nil {
		return nil, err
	}
	if err := row.Validate(); err != nil {
		return nil, err
	}
	for _, p := range r.policiesNamed(row.Name) {
		if fold(p.ID) != fold(row.ID) {
			return nil, berth.Rejected(fmt.Sprintf("Invalid Policy: A Policy with Name %q already exists", row.Name))
		}
	}
	if builtin {
		row.Rules, row.Datacenters = "", nil // this version's are read
	}
	row.CreateIndex, row.ModifyIndex = t.idx, t.idx
	if old != nil {
		row.ID, row.CreateIndex = old.ID, old.CreateIndex
	}
	t.putACL(t.idx, Delta{Policy: &row})
	return t.read().ACLPolicy(row.ID), nil
}

// checkVerb refuses to create what exists and to update what does not.
func checkVerb(verb, what, id string, exists bool, missing string) error {
	switch {
	case verb == berth.ACLUpdate && !exists:
		return berth.Rejected(missing)
	case verb == berth.ACLCreate && exists:
		return berth.Rejected(what + " is already in use")
	case verb == berth.ACLCreate && !berth.IsUUID(id):
		return berth.Rejected(what + " - not a valid UUID")
	case verb == berth.ACLCreate && strings.HasPrefix(id, berth.ACLReservedIDs):
		return berth.Rejected(fmt.Sprintf("%s - UUIDs with the prefix %q are reserved", what, berth.ACLReservedIDs))
	}
	return nil
}

const noPolicyNamed = "No such ACL policy with name %q"

func (t command) writeRole(verb string, row berth.ACLRole) (*berth.ACLRole, error) {
	r := t.read()
	old := r.ACLRole(row.ID)
	if verb == berth.ACLDelete {
		if old == nil {
			return nil, berth.ErrACLNotFound
		}
		t.putACL(t.idx, Delta{Deleted: true, Role: &berth.ACLRole{ID: old.ID}})
		return old, nil
	}
	if err := checkVerb(verb, "Role ID", row.ID, old != nil, "cannot find role "+row.ID); err != nil {
		return nil, err
	}
	if err := row.Validate(); err != nil {
		return nil, err
	}
	for _, o := range r.rolesNamed(row.Name) {
		if fold(o.ID) != fold(row.ID) {
			return nil, berth.Rejected(fmt.Sprintf("Invalid Role: A Role with Name %q already exists", row.Name))
		}
	}
	var err error
	if row.Grants.Policies, err = links(row.Grants.Policies, r.findPolicy, "No such policy with ID: %s", noPolicyNamed); err != nil {
		return nil, err
	}
	row.CreateIndex, row.ModifyIndex = t.idx, t.idx
	if old != nil {
		row.ID, row.CreateIndex = old.ID, old.CreateIndex
	}
	t.putACL(t.idx, Delta{Role: &row})
	return t.read().ACLRole(row.ID), nil
}

func (t command) writeToken(verb string, row berth.ACLToken) (*berth.ACLToken, error) {
	r := t.read()
	old := r.token(row.AccessorID)
	if verb == berth.ACLDelete {
		switch {
		case old == nil:
			return nil, berth.ErrACLNotFound
		case old.AccessorID == berth.ACLAnonymousID:
			return nil, berth.Rejected("Delete operation not permitted on the anonymous token")
		}
		t.putACL(t.idx, Delta{Deleted: true, Token: &berth.ACLToken{AccessorID: old.AccessorID}})
		return r.named(old), nil
	}
	if err := checkVerb(verb, "Invalid Token: AccessorID", row.AccessorID, old != nil, fmt.Sprintf("Cannot find token %q", row.AccessorID)); err != nil {
		return nil, err
	}
	row.SecretHash, row.CreateIndex, row.ModifyIndex = "", t.idx, t.idx
	if old == nil {
		row.Created = cmp.Or(row.Created, t.now)
		if r.TokenByHash(acl.Hash(row.SecretID)) != nil {
			return nil, berth.Rejected("Invalid Token: SecretID is already in use")
		}
		if err := row.Validate(); err != nil {
			return nil, err
		}
	} else if err := keep(old, &row); err != nil {
		return nil, err
	}
	var err error
	if row.Grants.Policies, err = links(row.Grants.Policies, r.findPolicy, "No such ACL policy with ID %q", noPolicyNamed); err != nil {
		return nil, err
	}
	if row.Roles, err = links(row.Roles, r.findRole, "No such ACL role with ID %q", "No such ACL role with name %q"); err != nil {
		return nil, err
	}
	t.putACL(t.idx, Delta{Token: &row})
	return t.read().named(&row), nil
}

// keep gives an updated token what never changes on a token.
func keep(old, row *berth.ACLToken) error {
	switch {
	case row.SecretID != "" && row.SecretID != old.SecretID:
		return berth.Rejected("Changing a token's SecretID is not permitted")
	case row.Local && !old.Local:
		return berth.Rejected("Cannot toggle local mode of " + old.AccessorID)
	case row.Expires != 0 && row.Expires != old.Expires:
		return berth.Rejected("Cannot change expiration time of " + old.AccessorID)
	}
	row.AccessorID, row.SecretID, row.CreateIndex = old.AccessorID, old.SecretID, old.CreateIndex
	row.Local, row.Created, row.Expires = old.Local, old.Created, old.Expires
	return row.Validate()
}

// links returns each link once, by ID only. find returns the ID of what a link means, or "". unknownID and unknownName are the
// errors for that.
func links(all []berth.ACLLink, find func(berth.ACLLink) string, unknownID, unknownName string) ([]berth.ACLLink, error) {
	var out []berth.ACLLink
	seen := map[string]bool{}
	for _, l := range all {
		id := find(l)
		switch {
		case id == "" && l.ID != "":
			return nil, berth.Rejected(fmt.Sprintf(unknownID, l.ID))
		case id == "":
			return nil, berth.Rejected(fmt.Sprintf(unknownName, l.Name))
		}
		if !seen[id] {
			seen[id] = true
			out = append(out, berth.ACLLink{ID: id})
		}
	}
	return out, nil
}

// ACLBootstrap stores the first management token. With initial, the hash of a configured secret, it does so once for each such
// secret; ok is false when that was done before.
func (t *Tx) ACLBootstrap(idx uint64, now int64, token *berth.ACLToken, initial string) (out berth.ACLOp, ok bool, err error) {
	s := t.read().ACLSettings()
	switch {
	case initial != "" && slices.Contains(s.Initial, initial):
		return out, false, nil
	case initial == "" && s.Bootstrapped > 0:
		return out, false, s.MayBootstrap()
	}
	switch {
	case initial == "":
		out, err = t.ACL(idx, now, &berth.ACLOp{Verb: berth.ACLCreate, Token: token})
	case t.read().TokenByHash(initial) == nil:
		t.began(idx)
		out.Token, err = command{t, idx, now}.writeToken(berth.ACLCreate, *token) // with any text as SecretID, as Consul
	}
	if err != nil {
		return out, false, err
	}
	s.Bootstrapped = cmp.Or(s.Bootstrapped, idx)
	if initial != "" {
		s.Initial = append(slices.Clip(s.Initial), initial)
	}
	t.putACL(idx, Delta{ACLSettings: &s})
	return out, true, nil
}

// ACLSet changes the mode in force and the datacenter that shared objects are copied from. Empty arguments change nothing. With
// another datacenter's objects come its management tokens, so a bootstrap is refused from then on.
func (t *Tx) ACLSet(idx uint64, mode, source string) {
	t.began(idx)
	was := t.read().ACLSettings()
	s := was
	s.Mode, s.Source = cmp.Or(mode, was.Mode), cmp.Or(source, was.Source)
	if source != "" {
		s.Bootstrapped = cmp.Or(was.Bootstrapped, idx)
	}
	if s.Mode != was.Mode || s.Source != was.Source {
		t.putACL(idx, Delta{ACLSettings: &s})
	}
}

// ACLCopy stores and removes objects as another datacenter has them: with their IDs and secrets, and with links to what may come later.
// Local tokens stay as they are.
func (t *Tx) ACLCopy(idx uint64, ops []berth.ACLOp) {
	for _, op := range ops {
		t.began(idx)
		d := Delta{Deleted: op.Verb == berth.ACLDelete, Policy: op.Policy, Role: op.Role, Token: op.Token}
		if d.check() != nil {
			continue
		}
		switch {
		case op.Policy != nil:
			row := *op.Policy
			row.CreateIndex, row.ModifyIndex = idx, idx
			if old := lookup[berth.ACLPolicy](&t.rows, tableACLPolicies, aclKey(row.ID)); old != nil {
				row.CreateIndex = old.CreateIndex
			}
			d.Policy = &row
		case op.Role != nil:
			row := *op.Role
			row.CreateIndex, row.ModifyIndex = idx, idx
			if old := lookup[berth.ACLRole](&t.rows, tableACLRoles, aclKey(row.ID)); old != nil {
				row.CreateIndex = old.CreateIndex
			}
			d.Role = &row
		case op.Token != nil:
			row := *op.Token
			row.CreateIndex, row.ModifyIndex = idx, idx
			if same := t.read().TokenByHash(hashOf(&row)); !d.Deleted && same != nil && fold(same.AccessorID) != fold(row.AccessorID) {
				continue // two tokens must not have one secret; if the other one is removed, the next copy brings this one
			}
			if old := lookup[berth.ACLToken](&t.rows, tableACLTokens, aclKey(row.AccessorID)); old != nil {
				if old.Local {
					continue
				}
				row.CreateIndex = old.CreateIndex
			}
			d.Token = &row
		}
		t.putACL(idx, d)
	}
}

// ACLExpire removes those of the tokens whose time is over at now.
func (t *Tx) ACLExpire(idx uint64, now int64, accessors []string) {
	for _, id := range accessors {
		t.began(idx)
		if old := lookup[berth.ACLToken](&t.rows, tableACLTokens, aclKey(id)); old != nil && old.Expires > 0 && old.Expires <= now {
			t.putACL(idx, Delta{Deleted: true, Token: &berth.ACLToken{AccessorID: old.AccessorID}})
		}
	}
}

// maxUses is how many rows the counts of refusals have. The least recent ones make room for new ones.
const maxUses = 10_000

func useKey(u *berth.ACLUse) key {
	return joinKey(u.Accessor, u.Endpoint, u.Resource, u.Level, u.Name)
}

// ACLUses adds to the counts of what mode deny would refuse.
func (t *Tx) ACLUses(idx uint64, uses []berth.ACLUse) {
	for _, u := range uses {
		t.began(idx)
		if old := lookup[berth.ACLUse](&t.rows, tableACLUses, useKey(&u)); old != nil {
			u.Count += old.Count
			u.First, u.Last = min(u.First, old.First), max(u.Last, old.Last)
		}
		t.insert(tableACLUses, useKey(&u), &u)
		t.raise(&t.g.ACLUses, idx)
	}
	all := slices.Collect(each[berth.ACLUse](t.db, nil, tableACLUses, nil))
	if len(all) > maxUses {
		slices.SortStableFunc(all, func(a, b *berth.ACLUse) int { return cmp.Compare(a.Last, b.Last) })
		t.forgetUses(idx, all[:len(all)-maxUses])
	}
}

// ACLForget removes the counts of one token, or all for "*".
func (t *Tx) ACLForget(idx uint64, accessor string) {
	t.began(idx)
	k := joinKey(accessor)
	if accessor == "*" {
		k = nil
	}
	t.forgetUses(idx, slices.Collect(each[berth.ACLUse](t.db, nil, tableACLUses, k)))
}

func (t *Tx) forgetUses(idx uint64, rows []*berth.ACLUse) {
	for _, u := range rows {
		t.remove(tableACLUses, useKey(u))
		t.raise(&t.g.ACLUses, idx)
	}
}
