package main

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

func TestExplain_SaysTheCauseOnceAndThenTheRemedy(t *testing.T) {
	t.Parallel()
	engine, docker := serveEngine(t)
	a := startLive(t, "-docker", docker, "-docker-ip", "127.0.0.1", "-docker-explicit")
	engine.Pause(runContainer(engine, "nap-1", "81", "SERVICE_NAME=nap"))
	loop := runContainer(engine, "loop-1", "82", "SERVICE_NAME=loop")
	runContainer(engine, "typo-1", "83", "SERVICE_NAEM=typo")
	engine.Pause(runContainer(engine, "pg-db-1", "84", "SERVICE_NAME=postgres"))
	many := enginetest.Container{Name: "many-1", Labels: map[string]string{"SERVICE_NAME": "many"}, Ports: map[string][]enginetest.Binding{}}
	for n := range 5 {
		port := listening(t)
		if n == 4 {
			port = testutil.FreePort(t)
		}
		many.Ports[fmt.Sprint(80+n, "/tcp")] = []enginetest.Binding{{HostIP: "0.0.0.0", HostPort: fmt.Sprint(port)}}
	}
	engine.Run(many)
	many.Name, many.Labels, many.Exposed = "most-1", map[string]string{"SERVICE_NAME": "most"}, []string{"90/tcp"}
	engine.Run(many)
	var ports []string
	for n := range 20 {
		ports = append(ports, fmt.Sprint(7000+n, "/tcp"))
	}
	for _, name := range []string{"range-1", "range-2"} {
		engine.Run(enginetest.Container{Name: name, Exposed: ports, Labels: map[string]string{"SERVICE_NAME": "range"}})
	}
	engine.Run(enginetest.Container{
		Name: "two-1", Labels: map[string]string{"SERVICE_80_NAME": "front", "SERVICE_81_NAME": "admin"}, Exposed: []string{"81/tcp"},
		Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: fmt.Sprint(listening(t))}}},
	})
	a.awaitOutput("front", "catalog", "services")
	a.awaitOutput("loop", "catalog", "services")
	engine.Die(loop, 3, true)
	a.awaitProblems(problems.KindCrash, problems.KindServiceDown, problems.KindServiceDown, problems.KindMisspeltLabel,
		problems.KindIgnoredLabel, problems.KindUnregistered, problems.KindUnregistered)

	for arg, c := range map[string]struct{ cause, step string }{
		"nap":              {"paused", "Run `docker unpause nap-1` on n1."},
		"nap-1":            {"paused", "Run `docker unpause nap-1` on n1."},
		"db":               {"paused", "Run `docker unpause pg-db-1` on n1."},
		"many-1":           {"does not listen on this port", ""},
		"loop":             {"exited with code 3", "Read `docker logs loop-1` on n1."},
		"LOOP":             {"exited with code 3", "Read `docker logs loop-1` on n1."},
		"loop-1":           {"exited with code 3", "`docker start loop-1` on n1."},
		"typo-1":           {"did you mean SERVICE_NAME?", "docker compose up -d"},
		"typo":             {"did you mean SERVICE_NAME?", "docker compose up -d"},
		"admin":            {"Not registered: The port is not published", "docker run -p"},
		"range":            {"is not published", "docker run -p"},
		"-node n1 range-2": {"is not published", "docker run -p"},
	} {
		screen := onTerminal(t, "explain "+arg, append(a.environ(), noColour)...)
		words := strings.Join(strings.Fields(screen), " ")
		_, afterCause, _ := strings.Cut(words, c.cause)
		if strings.Count(words, c.cause) != 1 || !strings.Contains(afterCause, c.step) || !strings.Contains(words, "on n1") {
			t.Errorf("explain %s: want the host, %q once, and then %q:\n%s", arg, c.cause, c.step, screen)
		}
		if strings.Count(screen, "\n") > 13 {
			t.Errorf("explain %s is too long:\n%s", arg, screen)
		}
		for _, detail := range []string{"Taken", "Told to", "Also named", "not-published", "explicit-no-name", "running", "restarting"} {
			result{stdout: words}.mustNotSay(t, detail)
		}
	}
	engine.Run(enginetest.Container{
		Name: "three-1", Exposed: []string{"81/tcp"}, Labels: map[string]string{"SERVICE_80_NAME": "x", "SERVICE_81_NAME": "y", "SERVICE_82_NAME": "z"},
		Ports: map[string][]enginetest.Binding{"80/tcp": {{HostIP: "0.0.0.0", HostPort: "90"}}, "82/tcp": {{HostIP: "127.0.0.2", HostPort: "92"}}},
	})
	a.awaitOutput("three-1", "doctor")
	mustShow(t, onTerminal(t, "explain z", append(a.environ(), noColour)...), "not registered: 81/tcp", "not registered: 82/tcp")
	mustShow(t, onTerminal(t, "explain most", append(a.environ(), noColour)...), "most-80", "not registered: 90/tcp")
	a.run("explain", "other").mustNotSay(t, "misspelt")
	testutil.Equal(t, strings.Count(a.run("explain", "range-1").stdout, "(not-published)"), 21)
}

func TestExplain_ReplicasThatFailDifferently(t *testing.T) {
	t.Parallel()
	h := startWaitHost(t, "")
	h.compose("shop-app-1", "unhealthy")
	h.engine.Pause(h.compose("shop-app-2", "healthy"))
	h.awaitOutput("2 of 2 instances", "doctor")
	h.awaitOutput("paused", "instances", "web")
	screen := strings.Join(strings.Fields(onTerminal(t, "explain web", append(h.environ(), noColour)...)), " ")
	testutil.Equal(t, []int{strings.Count(screen, "paused"), strings.Count(screen, ": db is down")}, []int{1, 1})
}

func TestExplain_AServiceThatWasDrainedAndStopped(t *testing.T) {
	t.Parallel()
	h := startWaitHost(t, "")
	id := h.compose("shop-app-1", "healthy")
	second := h.compose("shop-app-2", "healthy")
	h.wait("-count", "2", "web").mustSay(t, 0)
	explain := func() string { return onTerminal(t, "explain web", append(h.environ(), noColour)...) }
	result{stdout: explain()}.mustNotSay(t, "drain")
	h.run("drain", "shop-app-2").mustSay(t, 0)
	mustShow(t, explain(), "berth drain -end")
	h.engine.Stop(second)
	h.engine.Stop(id)
	const line = " on n1 had this name until"
	testutil.Eventually(t, 30*time.Second, 50*time.Millisecond, func() error {
		if r := h.run("explain", "web"); !strings.Contains(r.stdout+r.stderr, line) || r.status != 1 {
			return fmt.Errorf("explain web: %+v", r)
		}
		return nil
	})
	h.run("explain", "we").mustNotSay(t, line)
}

func TestWait_SaysTheCauseAtOnce(t *testing.T) {
	t.Parallel()
	h := startWaitHost(t, "", "-docker-explicit")
	app := func(label string) string {
		return h.engine.Run(enginetest.Container{Name: "app", Exposed: []string{"80/tcp"}, Labels: map[string]string{label: "web"}})
	}
	id := app("SERVICE_NAEM")
	h.wait("-timeout", "0", id).mustSay(t, 1, "Error: "+id+" is not healthy", "did you mean SERVICE_NAME?")
	mustShow(t, onTerminal(t, "wait -timeout 0 "+id, append(h.environ(), noColour, "DOCKER_HOST=unix://"+h.socket)...), "Error: app is not healthy")

	// A name outlasts the container, so its wait goes on.
	var waits sync.WaitGroup
	for _, name := range []string{"app", "web"} {
		said := new(lockedBuffer)
		waits.Go(func() {
			status := run([]string{"berth", "wait", name}, append(h.environ(), "DOCKER_HOST=unix://"+h.socket), nil, said, said)
			if status != 0 || strings.Count(said.String(), "still waiting") != 1 {
				t.Errorf("wait %s: status %d:\n%s", name, status, said)
			}
		})
		testutil.Eventually(t, 30*time.Second, 50*time.Millisecond, func() error {
			if !strings.Contains(said.String(), "still waiting. Container app has a misspelt label (on n1)") {
				return fmt.Errorf("wait %s says %q", name, said)
			}
			return nil
		})
	}
	h.engine.Stop(id)
	h.engine.Remove(id)
	app("SERVICE_NAME")
	waits.Wait()
}

func TestWait_IsPatientWithAContainerThatStarts(t *testing.T) {
	t.Parallel()
	h := startWaitHost(t, "")
	h.engine.Run(enginetest.Container{Name: "other", Exposed: []string{"80/tcp"}, Labels: map[string]string{"SERVICE_NAEM": "other"}})
	h.awaitProblems(problems.KindMisspeltLabel)
	h.wait("-timeout", "1500ms", "web").mustNotSay(t, "still waiting")
	h.engine.Run(enginetest.Container{Name: "x", Exposed: []string{"80/tcp"}, Labels: map[string]string{
		"SERVICE_NAME": "web2", "SERVICE_CHEK_TCP": "true", "com.docker.compose.service": "web2", "com.docker.compose.project": "shop",
	}})
	h.awaitOutput("SERVICE_CHEK_TCP", "doctor")
	h.wait("-timeout", "1500ms", "web").mustNotSay(t, "still waiting")
	id := h.compose("shop-app-1", "unhealthy") // as is a program that does not listen yet
	r := h.wait("-timeout", "1500ms", id)
	r.mustNotSay(t, "still waiting")
	waited, err := time.ParseDuration(regexp.MustCompile(`after (\S+):`).FindStringSubmatch(r.stderr)[1])
	testutil.NoError(t, err)
	testutil.Equal(t, waited >= 1500*time.Millisecond, true)
}

func TestTwoProjectsUnderOneName(t *testing.T) {
	t.Parallel()
	h := startWaitHost(t, "")
	redis := func(project, replica string) {
		name := project + "-redis-" + replica
		h.engine.Run(enginetest.Container{Name: name, Exposed: []string{"6379/tcp"}, Labels: map[string]string{
			"SERVICE_NAME": "redis", "com.docker.compose.service": "redis", "com.docker.compose.project": project,
		}})
		h.wait(name).mustSay(t, 0)
	}
	redis("data", "1")
	redis("data", "2")
	h.wait("redis").mustNotSay(t, "projects")
	h.run("explain", "redis").mustNotSay(t, "projects")
	redis("blog", "1")
	const sentence = "The instances of redis are of different Compose projects, blog and data,"
	for _, name := range []string{"redis", "redis.service.consul", "blog-redis-1"} {
		h.wait(name).mustSay(t, 0, sentence)
		h.run("explain", name).mustSay(t, 0, sentence)
		mustShow(t, onTerminal(t, "explain "+name, append(h.environ(), noColour)...), sentence)
	}
	h.run("doctor").mustSay(t, 0, "No problems.")
}
