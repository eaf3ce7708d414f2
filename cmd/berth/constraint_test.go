package main

import (
	"strings"
	"testing"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

func TestLive_Constraint_ExcludedContainersAreShownOnlyByName(t *testing.T) {
	t.Parallel()
	engine, docker := serveEngine(t)
	a := startLive(t, "-docker", docker, "-docker-ip", "192.0.2.10", "-docker-constraint", "label(site)=a",
		"-dns-port", "18600")
	runContainer(engine, "foreign-typo", "8081", "site=b", "SERVICE_NAEM=web")
	runContainer(engine, "foreign-job", "8082", "site=b", "com.docker.compose.oneoff=True")
	runContainer(engine, "own-typo", "8083", "site=a", "SERVICE_NAEM=web")
	a.awaitOutput("constraint", "explain", "foreign-typo")
	a.awaitOutput("constraint", "explain", "foreign-job")

	testutil.Equal(t, a.awaitProblems(problems.KindMisspeltLabel)[0].Container, "own-typo")
	if out := a.run("explain").stdout; strings.Contains(out, "foreign") || !strings.Contains(out, "own-typo") {
		t.Errorf("want only own-typo:\n%s", out)
	}
	for _, host := range []string{docker, docker + ".missing"} {
		environ := append(a.environ(), "DOCKER_HOST="+host)
		berthCommand(t, environ, "", "wait", "-timeout", "2s", "foreign-typo").mustSay(t, 1, "constraint")
	}

	// As if the other agent on this engine had registered it.
	a.want("services", "register", "-name", "foreign-typo", "-address", "192.0.2.10", "-port", "8081")
	ip, _, _ := strings.Cut(a.addr, ":")
	environ := append(a.environ(), "DOCKER_HOST="+docker, "BERTH_DNS_ADDR="+ip+":18600")
	berthCommand(t, environ, "", "wait", "-timeout", "20s", "foreign-typo").mustSay(t, 0, "healthy")
}
