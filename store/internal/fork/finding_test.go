package fork

import (
	"strings"
	"testing"
	"time"

	"berth/internal/join/clusterid"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
)

func TestFinding(t *testing.T) {
	keys := func(n int) recovery.Writes { return recovery.Writes{{Kind: "keys", N: n}} }
	recovered := clusterid.Recovered("ID", []string{"a"}, false, clusterid.Point{Index: 9, Time: time.Unix(1_800_000_000, 0)})
	a := Server{Node: "a", Cluster: recovered, Counted: true, Complete: true, Writes: append(keys(278), recovery.Count{Kind: "policies", N: 1})}
	b := Server{Node: "b", Cluster: "ID", Counted: true, Complete: true, Writes: keys(2), Hosts: []string{"client"}}
	lagging := Server{Node: "c", Cluster: "ID", Counted: true, Complete: true, NoLeader: true}

	atA := finding(sides(side{Server: a}, []meeting{{own: a, other: b}, {own: a, other: lagging}}), true)
	atB := finding(sides(side{Server: b, nodes: []string{"c"}}, []meeting{{own: b, other: a}}), true)
	testutil.Equal(t, atA.String(), atB.String())
	testutil.Equal(t, atA.Apart.Nodes, []string{"b", "c", "client"})
	testutil.Equal(t, atA.Why, "the cluster was recovered on a, and the old data on b, c stays apart. The two clusters "+
		"parted at 2027-01-15 08:00:00 UTC. Written since: 278 keys, 1 policy on a; 2 keys on b, c")

	older := Server{Node: "b\x1b[2J", Cluster: "ID", NoLeader: true}
	text := finding(sides(side{Server: a}, []meeting{{own: a, other: older}}), false).String()
	for part, want := range map[string]bool{
		"an unknown amount on b": true, "needs a leader": true, "kv export -stale": true, "init -join": false, "\x1b": false,
	} {
		if strings.Contains(text, part) != want {
			t.Errorf("want %q to be there: %v, in %s", part, want, text)
		}
	}
}

func TestCause_ARecoveryWithoutABackup(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	old := clusterid.Successor("")
	empty := clusterid.Restored(clusterid.Successor(old), clusterid.Point{Time: now}, now, nil)
	got := cause([]side{{Server{Cluster: empty}, []string{"a"}}, {Server{Cluster: old}, []string{"b"}}})
	testutil.Equal(t, got, "the cluster was recovered on a, and the old data on b stays apart. A recovery without a backup "+
		"has started a new, empty cluster, so each side resolves only the names of its own hosts")
}
