package problems

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestEvaluate_TheRemedyIsTheNextStep(t *testing.T) {
	const docker = berth.DockerCheckPrefix + "one"
	for name, c := range map[string]struct {
		nodes         []int
		check, output string
		want          string
	}{
		"paused":     {[]int{2}, docker, "paused", "Run `docker unpause app-c` on c."},
		"unhealthy":  {[]int{2}, docker, "unhealthy: paused", "Read `docker logs app-c` on c."},
		"no network": {[]int{2}, docker, "the container is in no network: ...", "Run `docker network connect NETWORK app-c` on c."},
		"a check":    {[]int{2}, "http", "paused", "Read `docker logs app-c` on c. If the program is fine, correct the labels of its check."},
		"a replica":  {[]int{1}, docker, "paused", "Run `docker unpause app-b` on b."},
		"replicas":   {[]int{0, 1}, docker, "paused", "Run `docker unpause app-a` on a. `berth instances web` lists the others."},
		"a device":   {[]int{2}, "tcp", "refused", "Repair one, or its check on c. `berth instances pay` has the addresses."},
	} {
		t.Run(name, func(t *testing.T) {
			f := cluster()
			for _, n := range c.nodes {
				s := f.Nodes[n].Services[0]
				if s.Meta[berth.MetaContainerName] = "app-" + f.Nodes[n].Node.Name; c.check == "tcp" {
					s.Meta = nil
				}
				f.check(n, c.check, "one", berth.StatusCritical, c.output)
			}
			p := Evaluate(f).Problems[0]
			testutil.Equal(t, p.Remedy, c.want)
			testutil.Equal(t, p.WithoutNodes().Remedy, "Repair the instances: `berth instances "+p.Service+"` lists them.")
		})
	}
}

func TestKinds_AContainersProblemNamesItsHost(t *testing.T) {
	for k, r := range table {
		if strings.Contains(r.what, "$container") && !strings.Contains(r.what, "on $node") {
			t.Errorf("%s: %s", k, r.what)
		}
	}
	f := cluster()
	f.Reports["b"].AddMisspelt("b", "shop-1", "paymnt", "payment")
	f.Reports["b"].Implicit = []Unlabelled{{Service: "nas", Container: "nas", Hides: "nas.lan"}}
	list := Evaluate(f).Problems
	testutil.Equal(t, len(list), 2)
	for _, p := range list {
		testutil.Equal(t, strings.HasSuffix(p.What, " (on b)"), true)
	}
}

func TestNextStep_FollowsTheReleasedRemedy(t *testing.T) {
	for kind, want := range map[Kind][]string{
		KindOverdue: {"Repair the container. It is registered again when the check passes.", "Try `docker logs web-1` on n1."},
		kindFailedStart: {
			"Repair what Docker's error names. Start or replace the container, or run `berth doctor -dismiss crash-ca978112ca`.",
			"Try `docker start web-1` on n1.",
		},
	} {
		advice, command := kind.New(Problem{Node: "n1", Container: "web-1"}, "A").AdviceAndCommand()
		testutil.Equal(t, []string{advice, command}, want)
	}
}
