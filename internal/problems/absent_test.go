package problems

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestEvaluate_AnAbsentHostIsOneProblem(t *testing.T) {
	failed := func(name string) *berth.NodeServices {
		check := &berth.Check{Node: name, CheckID: berth.NodeHealthCheckID, Status: berth.StatusCritical}
		return &berth.NodeServices{Node: &berth.Node{Name: name}, Checks: []*berth.Check{check}}
	}
	f := &Facts{
		Autopilot: new(berth.AutopilotHealth), Nodes: []*berth.NodeServices{failed("failed"), failed("reimaged")},
		Findings: []Finding{
			{Kind: KindHostMissing, Node: "failed"}, {Kind: KindHostMissing, Node: "forgotten"},
			{Kind: KindTwoClusters, Node: "reimaged"},
		},
	}
	var got []string
	for _, p := range Evaluate(f).Problems {
		got = append(got, p.Node+" "+string(p.Kind))
	}
	testutil.Equal(t, got, []string{"failed host-silent", "reimaged two-clusters", "forgotten host-missing"})
}
