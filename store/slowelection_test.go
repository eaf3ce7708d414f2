package store_test

import (
	"os"
	"slices"
	"testing"
	"time"

	"berth/internal/testkit/testcluster"
)

// TestFigures_Elections prints figures of docs/reference/speed.md.
// Each round ends the leader, and measures the time until the other two agree on the next.
func TestFigures_Elections(t *testing.T) {
	if os.Getenv("BERTH_FIGURES") == "" {
		t.Skip("set BERTH_FIGURES=1")
	}
	const rounds = 100
	for name, tc := range map[string]struct {
		end    func(*testcluster.Cluster, int)
		slow   bool
		median time.Duration
		worst  time.Duration
	}{
		"killed":                {(*testcluster.Cluster).Kill, false, time.Second, 5 * time.Second},
		"power cut":             {(*testcluster.Cluster).PowerOff, false, 2 * time.Second, 5 * time.Second},
		"killed, slow disks":    {(*testcluster.Cluster).Kill, true, 4 * time.Second, 30 * time.Second},
		"power cut, slow disks": {(*testcluster.Cluster).PowerOff, true, 5 * time.Second, 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulate(t, func(t *testing.T) {
				c := testcluster.New(t, testcluster.Options{Servers: 3, Disk: true})
				c.WaitVoters(3, time.Minute)
				for i := range c.Nodes {
					if tc.slow {
						c.SlowDisk(i)
					}
				}
				var took []time.Duration
				for range rounds {
					time.Sleep(10 * time.Second)
					leader, began := c.WaitLeader(time.Minute), time.Now()
					tc.end(c, leader)
					c.WaitLeader(tc.worst)
					took = append(took, time.Since(began))
					c.Start(leader)
				}
				slices.Sort(took)
				t.Logf("median %v, worst %v", took[rounds/2], took[rounds-1])
				if took[rounds/2] > tc.median {
					t.Errorf("the median is above %v", tc.median)
				}
			})
		})
	}
}
