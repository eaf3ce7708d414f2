package problems

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/choice"
	"berth/internal/testkit/testutil"
)

// countedCluster is led by this agent, and counts the reads of its catalog.
type countedCluster struct {
	fleet   berth.Fleet
	reads   int
	roster  bool
	history []*berth.HistoryEntry
}

func (*countedCluster) Leader() string                       { return "10.0.0.1:8300" }
func (*countedCluster) Accepts(context.Context, string) bool { return true }

func (c *countedCluster) HasRoster() bool { return c.roster }
func (*countedCluster) Unheard() []string { return nil }

func (*countedCluster) Choices(context.Context) (_ choice.Rules, _ map[string]choice.Situation) {
	return
}
func (*countedCluster) Voters(context.Context) []string { return nil }
func (*countedCluster) LeaderFindings() []Finding       { return nil }
func (*countedCluster) Members(bool) []berth.Member     { return nil }

func (*countedCluster) AutopilotHealth() (berth.AutopilotHealth, error) {
	return berth.AutopilotHealth{Healthy: true}, nil
}

func (c *countedCluster) History(context.Context, berth.HistoryFilter, berth.QueryOptions) ([]*berth.HistoryEntry, berth.QueryMeta, error) {
	return c.history, berth.QueryMeta{}, nil
}

func (c *countedCluster) Fleet(context.Context, berth.QueryOptions) (berth.Fleet, berth.QueryMeta, error) {
	c.reads++
	return c.fleet, berth.QueryMeta{}, nil
}

func TestMonitor_ReadsALargerCatalogLessOften(t *testing.T) {
	for hosts, want := range map[int]int{3: 20, 500: 20, 5000: 2} {
		synctest.Test(t, func(t *testing.T) {
			cluster := new(countedCluster)
			for i := range hosts {
				node := &berth.NodeServices{Node: &berth.Node{Name: fmt.Sprint("host-", i)}}
				cluster.fleet.Nodes = append(cluster.fleet.Nodes, node)
			}
			m := NewMonitor("dc1", "host-0", cluster, new(pushingHost), storedWarnings{})
			for range 20 {
				_, err := m.Current(t.Context())
				testutil.NoError(t, err)
				time.Sleep(Interval)
			}
			testutil.Equal(t, cluster.reads, want)
		})
	}
}

func TestDate_KeepsTheAgeOverAClockStep(t *testing.T) {
	now, list := time.Now(), []Problem{{ID: "a"}}
	seen := Date([]Problem{{ID: "a"}}, nil, testutil.Stepped(t, now, -1000*time.Hour))
	Date(list, seen, now.Add(time.Hour))
	testutil.Equal(t, list[0].Since.Unix(), now.Unix())
}
