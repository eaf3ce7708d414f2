package problems

import (
	"context"
	"slices"
	"strings"
	"time"

	"berth"
)

// ReapedText is the reason that the history gives for the end of a reaped host's instances.
const ReapedText = "its failed host was reaped"

// reapedKept ends the alarm in a cluster without a roster, where nothing tells whether a reaped host is still expected.
const reapedKept = 24 * time.Hour

// addReaped finds the services that left the catalog only because their dead host was reaped, while that host is missed.
// Its problem names them, but stays a warning that can be dismissed. Every server has the history, so an election ends nothing.
func (r *Result) addReaped(ctx context.Context, cluster Cluster) {
	hasRoster := cluster.HasRoster()
	if hasRoster && !slices.ContainsFunc(r.Problems, Problem.IsAbsence) {
		return
	}
	stale := berth.QueryOptions{Consistency: berth.ConsistencyStale}
	history, _, _ := cluster.History(ctx, berth.HistoryFilter{}, stale) // The rest of the result holds without it.
	if !slices.ContainsFunc(history, func(e *berth.HistoryEntry) bool { return e.Text == ReapedText }) {
		return
	}
	decided, returned := map[string]bool{}, map[string]bool{}
	for _, s := range r.Services {
		decided[strings.ToLower(s.Name)] = true
	}
	for _, e := range history { // the newest first
		nodePasses := e.Service == "" && e.Status == berth.StatusPassing // a voter has kept its node
		if e.Kind == berth.KindRegistered || nodePasses {
			returned[strings.ToLower(e.Node)] = true
		}
		if e.Kind != berth.KindDeregistered || decided[strings.ToLower(e.Service)] {
			continue
		}
		decided[strings.ToLower(e.Service)] = true
		if e.Text != ReapedText || returned[strings.ToLower(e.Node)] {
			continue
		}
		i := slices.IndexFunc(r.Problems, func(p Problem) bool { return p.IsAbsence() && strings.EqualFold(p.Node, e.Node) })
		if i >= 0 {
			r.Problems[i].Down = sortedSet(append(r.Problems[i].Down, e.Service))
		}
		if i >= 0 || !hasRoster && time.Since(e.Time) < reapedKept {
			r.Reaped = append(r.Reaped, Service{Name: e.Service, Down: true})
		}
	}
}
