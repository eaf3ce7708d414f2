package problems

import (
	"testing"

	"berth"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

func TestStates_DeployedHasContainersAndWhatTheyFollow(t *testing.T) {
	f := cluster()
	f.Nodes[2].Checks = []*berth.Check{
		{CheckID: proxied.PortCheckID("one"), ServiceID: "one", ServiceName: "pay", Notes: "edge 12ab"},
		{ServiceID: "one", ServiceName: "pay", Definition: berth.CheckTarget{AliasNode: "a", AliasService: "one"}},
	}
	r := Result{Services: []Service{{Name: "pay"}}, nodes: f.Nodes}
	testutil.Equal(t, r.States().Of("pay").Deployed, []string{"id-c", "edge 12ab", "id-a"})
}
