// Package userdata finds the data in a state that neither an agent, `berth init` nor the configuration would create again
// in another cluster, and saves it from the raft files that a server gives up.
package userdata

import (
	"iter"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/join/jointoken"
	"berth/internal/join/recovery"
	"berth/internal/setting"
	"berth/store/internal/hosttoken"
	"berth/store/state"
)

// Server is the one that holds a state.
type Server struct {
	Node, Datacenter string
	InitialToken     string // its configuration would create this one again
}

// row is a record of a kind that users write.
type row struct {
	recovery.Row
	difference
	rec     state.Record
	foreign bool // agents or the primary datacenter maintain it
	remade  bool // another cluster makes its own, so only a change or a deletion matters
}

const (
	keys, sessions                  = "keys", "sessions"
	tokens, policies, roles         = "tokens", "policies", "roles"
	queries, domainNames, failovers = "prepared queries", "domains", "failovers"
	externals, autopilot            = "external services", "autopilot settings"
	joinTokens                      = "join tokens"
	deletions                       = "deletions" // of keys, for as long as their tombstones last
)

// inOrder has each kind after those that it may refer to.
var inOrder = []string{policies, roles, tokens, joinTokens, domainNames, failovers, queries, externals, autopilot, keys}

// Kinds lists the kinds of data in a state.
func (s Server) Kinds(r *state.Reader) (kinds []string) {
	for x := range s.rows(r) {
		if !x.foreign && !x.remade && x.Kind != deletions && !slices.Contains(kinds, x.Kind) {
			kinds = append(kinds, x.Kind)
		}
	}
	return kinds
}

func (s Server) rows(r *state.Reader) iter.Seq[row] {
	return func(yield func(row) bool) {
		for rec := range r.Records() {
			if x := s.classify(r, rec); x.Kind != "" && !yield(x) {
				return
			}
		}
	}
}

// lasts reports whether a row means something in another cluster. Locks do not, and a copy would disturb that one's holders.
func (x row) lasts() bool {
	switch kv, q, t := x.rec.KV, x.rec.Query, x.rec.Token; {
	case kv != nil:
		return kv.Session == "" && kv.Flags != apitypes.MutexFlag && kv.Flags != apitypes.SemaphoreFlag
	case q != nil && q.Session != "", t != nil && t.Expires != 0 && t.Expires <= time.Now().UnixNano():
		return false
	}
	return !x.foreign && x.Kind != sessions
}

// classify returns a row without a kind for a record that cannot have data of users.
func (s Server) classify(r *state.Reader, rec state.Record) row {
	x := row{rec: rec}
	is := func(kind, key, name string, created, changed uint64) {
		x.Row = recovery.Row{Kind: kind, Key: key, Name: name, Created: created, Index: changed}
	}
	switch q, n, t := rec.Query, rec.Node, rec.Token; {
	case rec.KV != nil:
		is(keys, rec.KV.Key, "", rec.KV.CreateIndex, rec.KV.ModifyIndex)
	case rec.Tombstone != nil:
		is(deletions, rec.Tombstone.Key, "", 0, rec.Tombstone.Index)
	case rec.Session != nil:
		x.Kind = sessions
	case q != nil && setting.Domain.Is(q):
		is(domainNames, q.ID, q.Service.Service, q.CreateIndex, q.ModifyIndex)
	case q != nil && setting.Failover.Is(q):
		is(failovers, q.ID, q.Service.Service, q.CreateIndex, q.ModifyIndex)
	case q != nil && !setting.Dismissal.Is(q): // a dismissal must not keep a lone server from joining a cluster
		is(queries, q.ID, q.Name, q.CreateIndex, q.ModifyIndex)
	case n != nil:
		index, _ := r.NodeServices(nil, n.Name)
		is(externals, n.Name, "", n.CreateIndex, index)
		x.foreign = n.Name == s.Node || n.ID != "" && r.Check(n.Name, berth.NodeHealthCheckID) != nil
	case t != nil && jointoken.Is(t.Description, t.Local, t.Expires != 0):
		is(joinTokens, t.AccessorID, t.Description, t.CreateIndex, t.CreateIndex)
		x.remade = true
	case t != nil:
		is(tokens, t.AccessorID, t.Description, t.CreateIndex, t.ModifyIndex)
		x.remade = t.SecretID == s.InitialToken
		x.foreign = !t.Local && !s.ownsACL(r) || hosttoken.MadeByInit(rec)
	case rec.Policy != nil:
		is(policies, rec.Policy.ID, rec.Policy.Name, rec.Policy.CreateIndex, rec.Policy.ModifyIndex)
		x.foreign = !s.ownsACL(r) || hosttoken.MadeByInit(rec)
	case rec.Role != nil:
		is(roles, rec.Role.ID, rec.Role.Name, rec.Role.CreateIndex, rec.Role.ModifyIndex)
		x.foreign = !s.ownsACL(r)
	case rec.Autopilot != nil && rec.Autopilot.ModifyIndex != rec.Autopilot.CreateIndex:
		is(autopilot, "", s.Datacenter, 0, rec.Autopilot.ModifyIndex)
	}
	if x.Kind != keys && strings.HasPrefix(x.Key, berth.ACLReservedIDs) { // a built-in object has no row until it changes
		x.Created = 0
	}
	return x
}

// inherits reports whether a state began with the common rows of a kind. A recovery from a backup drops the tokens of `berth init`.
func inherits(r *state.Reader, kind string, since uint64) bool {
	if kind != joinTokens {
		return true
	}
	_, all := r.ACLTokens(nil, 0)
	return slices.ContainsFunc(all, func(t *berth.ACLToken) bool {
		return t.CreateIndex <= since && hosttoken.MadeByInit(state.Record{Token: t})
	})
}

// ownsACL is false if the shared objects are copies from the primary datacenter.
func (s Server) ownsACL(r *state.Reader) bool {
	source := r.ACLSettings().Source
	return source == "" || source == s.Datacenter
}
