package main

import (
	"strings"
	"testing"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

func TestLive_Doctor_DismissesAnyWarning(t *testing.T) {
	t.Parallel()
	engine, docker := serveEngine(t)
	args := []string{"-server", "-bootstrap", "-data-dir", t.TempDir(), "-bind", "127.0.0.1", "-docker", docker, "-docker-ip", "192.0.2.10",
		"-config", "{services: [{name: db, check: {ttl: 1h, status: warning}}]}"}
	a := startLiveWith(t, "", args...)
	runContainer(engine, "web-1", "8081", "SERVICE_NAME=web", "SERVICE_CHECK_INTERVAL=5s")
	runContainer(engine, "web-2", "8082", "SERVICE_NAME=web", "SERVICE_CHECK_INTERVAL=5s")
	for _, p := range a.awaitProblems(problems.KindIgnoredLabel, problems.KindIgnoredLabel, problems.KindServiceDegraded) {
		a.run("doctor", "-verbose").mustSay(t, hasProblems, "berth doctor -dismiss "+p.ID)
		if p.Service == "db" {
			a.want("doctor", "-dismiss", p.ID)
		}
	}
	a.want("doctor", "-dismiss", "web-1")
	a.run("doctor", "-dismiss", "web-1").mustSay(t, 0, "Already dismissed")
	testutil.Equal(t, a.awaitProblems(problems.KindIgnoredLabel)[0].Container, "web-2")
	testutil.Equal(t, strings.TrimSpace(a.get("/v1/query")), "[]")

	testutil.NoError(t, a.stop())
	a = startLiveWith(t, "", args...)
	a.awaitProblems(problems.KindIgnoredLabel)
	a.run("doctor", "-dismissed").mustSay(t, 0, "container web-1 has no effect", "db is degraded")
	a.run("doctor", "-undismiss", "web-2").mustSay(t, 1, "no dismissed warning")
	a.run("doctor", "-undismiss", "").mustSay(t, 1, "no dismissed warning")
	a.run("doctor", "-dismissed", "-dismiss", "web-2").mustSay(t, 1, "only one of")
	a.want("doctor", "-undismiss", "web-1")
	testutil.NoError(t, a.client().Put(t.Context(), "/v1/agent/check/fail/service:db", nil, nil, nil))
	down := a.awaitProblems(problems.KindIgnoredLabel, problems.KindIgnoredLabel, problems.KindServiceDown)[0]
	a.run("doctor", "-dismiss", down.ID).mustSay(t, 1, "cannot be dismissed")
}

func TestLive_Doctor_ADismissalHidesNoOtherWarningOfTheContainer(t *testing.T) {
	t.Parallel()
	engine, docker := serveEngine(t)
	a := startLiveWith(t, "", "-dev", "-docker", docker, "-docker-ip", "192.0.2.10")
	runContainer(engine, "web-1", "8081", "SERVICE_NAME=web", "SERVICE_TGAS=a", "SERVICE_81_ID=b")
	runContainer(engine, "db-1", "", "SERVICE_NAME=db", "SERVICE_TGAS=a")
	for _, p := range a.awaitProblems(problems.KindMisspeltLabel, problems.KindMisspeltLabel) {
		a.want("doctor", "-dismiss", p.Container)
	}
	a.awaitProblems(problems.KindIgnoredLabel, problems.KindUnregistered)
	a.want("doctor", "-dismiss", "web-1")
	a.want("doctor", "-undismiss", "db-1")
	testutil.Equal(t, a.awaitProblems(problems.KindMisspeltLabel)[0].Container, "db-1")
}

func TestDoctor_AContainersNameMeansItsCrashFirst(t *testing.T) {
	newFakeAgent(t, map[string]string{
		"GET /v1/catalog/datacenters": `["dc1"]`,
		"GET /v1/health/problems": `[{"ID": "label", "Kind": "ignored-label", "Container": "pay", "Dismissible": true},
			{"ID": "end", "Kind": "crash", "What": "it crashed", "Container": "pay", "Dismissible": true}]`,
		"DELETE /v1/health/problem/end": "true",
	}).ask(t, "doctor", "-dismiss", "pay").mustSay(t, 0, "Dismissed: it crashed")
}

func TestDoctor_NamesTheDatacenterOfAnAmbiguousID(t *testing.T) {
	newFakeAgent(t, map[string]string{
		"GET /v1/catalog/datacenters": `["dc1"]`,
		"GET /v1/health/problems": `[{"ID": "same", "Datacenter": "dc1", "Dismissible": true},
			{"ID": "same", "Datacenter": "dc2", "Dismissible": true}]`,
	}).ask(t, "doctor", "-dismiss", "same").mustSay(t, 1, "-dismiss same -datacenter dc1", "-dismiss same -datacenter dc2")
}
