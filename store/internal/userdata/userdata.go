// Package userdata finds the data in a state that neither an agent, `berth init` nor the configuration would create again
// in another cluster, and saves it from the raft files that a server gives up.
package userdata

import (
	"iter"
	"slices"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/setting"
	"berth/store/internal/hosttoken"
	"berth/store/state"
)

// Server is the one that holds a state.
type Server struct {
	Node, Datacenter string
	InitialToken     string // its configuration would create this one again
}

// row is a record with data of users.
type row struct {
	kind, name string
	index      uint64         // of its last change
	kv         *berth.KVEntry // nil for other kinds
}

const (
	keys      = "keys"
	sessions  = "sessions"
	deletions = "deletions" // of keys, for as long as their tombstones last
)

// Kinds lists the kinds of data in a state.
func (s Server) Kinds(r *state.Reader) (kinds []string) {
	for rec := range r.Records() {
		if kind := s.classify(r, rec).kind; kind != "" && kind != deletions && !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// lasting yields the rows that mean something in another cluster. Locks do not, and a copy would disturb that one's holders.
func (s Server) lasting(r *state.Reader) iter.Seq[row] {
	return func(yield func(row) bool) {
		for rec := range r.Records() {
			x := s.classify(r, rec)
			lock := x.kv != nil && (x.kv.Session != "" || x.kv.Flags == apitypes.MutexFlag || x.kv.Flags == apitypes.SemaphoreFlag)
			if x.kind != "" && x.kind != sessions && !lock && !yield(x) {
				return
			}
		}
	}
}

// classify returns the zero row for a record that has no data of users.
func (s Server) classify(r *state.Reader, rec state.Record) row {
	switch {
	case hosttoken.MadeByInit(rec):
	case rec.Query != nil && setting.Dismissal.Is(rec.Query): // it must not keep a lone server from joining a cluster
	case rec.KV != nil:
		return row{keys, rec.KV.Key, rec.KV.ModifyIndex, rec.KV}
	case rec.Tombstone != nil:
		return row{kind: deletions, name: rec.Tombstone.Key, index: rec.Tombstone.Index}
	case rec.Session != nil:
		return row{kind: sessions}
	case rec.Query != nil:
		return row{kind: "prepared queries", name: rec.Query.ID, index: rec.Query.ModifyIndex}
	case rec.Node != nil && rec.Node.Name != s.Node &&
		(rec.Node.ID == "" || r.Check(rec.Node.Name, berth.NodeHealthCheckID) == nil):
		index, _ := r.NodeServices(nil, rec.Node.Name)
		return row{kind: "external services", name: rec.Node.Name, index: index}
	case rec.Token != nil && rec.Token.SecretID != s.InitialToken && (rec.Token.Local || s.ownsACL(r)):
		return row{kind: "tokens", name: rec.Token.AccessorID, index: rec.Token.ModifyIndex}
	case rec.Policy != nil && s.ownsACL(r):
		return row{kind: "policies", name: rec.Policy.ID, index: rec.Policy.ModifyIndex}
	case rec.Role != nil && s.ownsACL(r):
		return row{kind: "roles", name: rec.Role.ID, index: rec.Role.ModifyIndex}
	case rec.Autopilot != nil && rec.Autopilot.ModifyIndex != rec.Autopilot.CreateIndex:
		return row{kind: "autopilot settings", index: rec.Autopilot.ModifyIndex}
	}
	return row{}
}

// ownsACL is false if the shared objects are copies from the primary datacenter.
func (s Server) ownsACL(r *state.Reader) bool {
	source := r.ACLSettings().Source
	return source == "" || source == s.Datacenter
}
