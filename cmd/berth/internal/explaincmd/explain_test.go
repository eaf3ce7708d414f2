package explaincmd

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestExplain_SharedEngine_ShowsTheAgentThatAdmitsAContainer(t *testing.T) {
	owner := located{berth.ContainerReport{Container: "1"}, "b"}
	bystander := located{berth.ContainerReport{Container: "1", Reason: "constraint"}, "a"}
	nobodys := located{berth.ContainerReport{Container: "2", Reason: "constraint"}, "a"}
	testutil.Equal(t, withoutBystanders([]located{bystander, owner, nobodys}), []located{owner, nobodys})
}
