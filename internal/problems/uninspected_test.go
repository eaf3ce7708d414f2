package problems

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

// An agent that starts while dockerd is down has its containers' instances, but not their labels.
func TestAddContainers_UninspectedIsNotUnlabelled(t *testing.T) {
	var r Report
	ports := []berth.PortReport{{Service: "db"}}
	r.AddContainers("n1", []berth.ContainerReport{
		{Name: "stored", State: "unknown", Ports: ports}, {Name: "plain", State: "running", Ports: ports},
	}, nil, nil)
	testutil.Equal(t, r.Implicit, []Unlabelled{{Service: "db", Container: "plain"}})
}
