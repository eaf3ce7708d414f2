// Package userdata finds the data in a state that neither an agent, `berth init` nor the configuration would create again
// in another cluster, and saves it from the raft files that a server gives up.
package userdata

import (
	"slices"

	"berth"
	"berth/internal/join/recovery"
	"berth/store/internal/hosttoken"
	"berth/store/state"
)

// Server is the one that holds a state.
type Server struct {
	Node, Datacenter string
	InitialToken     string // its configuration would create this one again
}

// Kinds lists the kinds of data in a state.
func (s Server) Kinds(r *state.Reader) (kinds []string) {
	for _, count := range s.Since(r, 0) {
		kinds = append(kinds, count.Kind)
	}
	return kinds
}

// Since counts what was changed after an index, or with 0 all that there is. Of deletions it finds only those of keys, for
// as long as their tombstones last.
func (s Server) Since(r *state.Reader, index uint64) (writes recovery.Writes) {
	for rec := range r.Records() {
		kind, changed := s.classify(r, rec)
		if rec.Tombstone != nil && index > 0 {
			kind, changed = "deletions", rec.Tombstone.Index
		}
		if kind == "" || !isAfter(changed, index) {
			continue
		}
		i := slices.IndexFunc(writes, func(c recovery.Count) bool { return c.Kind == kind })
		if i < 0 {
			i, writes = len(writes), append(writes, recovery.Count{Kind: kind})
		}
		writes[i].N++
	}
	return writes
}

func isAfter(changed, index uint64) bool { return index == 0 || changed > index }

// classify returns the kind of a record, or "", and the index of its last change.
func (s Server) classify(r *state.Reader, rec state.Record) (kind string, changed uint64) {
	switch {
	case hosttoken.MadeByInit(rec):
	case rec.KV != nil:
		return "keys", rec.KV.ModifyIndex
	case rec.Session != nil:
		return "sessions", rec.Session.ModifyIndex
	case rec.Query != nil:
		return "prepared queries", rec.Query.ModifyIndex
	case rec.Node != nil && rec.Node.Name != s.Node &&
		(rec.Node.ID == "" || r.Check(rec.Node.Name, berth.NodeHealthCheckID) == nil):
		changed, _ = r.NodeServices(nil, rec.Node.Name)
		return "external services", changed
	case rec.Token != nil && rec.Token.SecretID != s.InitialToken && (rec.Token.Local || s.ownsACL(r)):
		return "tokens", rec.Token.ModifyIndex
	case rec.Policy != nil && s.ownsACL(r):
		return "policies", rec.Policy.ModifyIndex
	case rec.Role != nil && s.ownsACL(r):
		return "roles", rec.Role.ModifyIndex
	case rec.Autopilot != nil && rec.Autopilot.ModifyIndex != rec.Autopilot.CreateIndex:
		return "autopilot settings", rec.Autopilot.ModifyIndex
	}
	return "", 0
}

// ownsACL is false if the shared objects are copies from the primary datacenter.
func (s Server) ownsACL(r *state.Reader) bool {
	source := r.ACLSettings().Source
	return source == "" || source == s.Datacenter
}
