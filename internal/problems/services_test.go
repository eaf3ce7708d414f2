package problems

import (
	"testing"

	"berth"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

func TestEvaluate_ANameThatIsStillRouted(t *testing.T) {
	f := cluster()
	f.Nodes[2].Services[0].Meta[proxied.MetaRouted] = "true"
	f.check(2, berth.DockerCheckPrefix+"one", "one", berth.StatusCritical, "unhealthy")
	p := Evaluate(f).Problems[0]
	testutil.Equal(t, p.Kind, KindServiceDown)
	testutil.Equal(t, p.Severity, Critical)
	testutil.Equal(t, p.What, "pay has no healthy instance, but its proxy still routes it")

	f.check(2, "proxy:one", "one", berth.StatusCritical, "refused")
	testutil.Equal(t, Evaluate(f).Problems[0].What, "pay is down: no instance is healthy")
}
