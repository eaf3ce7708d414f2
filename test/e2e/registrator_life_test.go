//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// checkedImage builds an image whose HEALTHCHECK runs at the interval and asks for /health on port 8080.
func checkedImage(t *testing.T, e *dockertest.Engine, interval string) string {
	t.Helper()
	dir, name := t.TempDir(), "checked-"+interval
	writeFile(t, filepath.Join(dir, "Dockerfile"), "FROM "+dockertest.Image+"\nHEALTHCHECK --retries=2 --interval="+
		interval+` CMD ["/webapp", "-check", "http://127.0.0.1:8080/health"]`+"\n")
	e.Docker("build", "-q", "-t", name, dir)
	return name
}

// requestByName looks a service up and sends a request to port 8080, where webapp responds with its -name.
func (a *agent) requestByName(service string) error {
	addrs, _, err := a.answers(service+".service.consul", dns.TypeA)
	if err != nil || len(addrs) == 0 {
		return errors.Join(errors.New("no address"), err)
	}
	client := http.Client{Timeout: soon, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + addrs[0] + ":8080/")
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && strings.TrimSpace(string(body)) != service {
		err = fmt.Errorf("misdirected to %s", body)
	}
	return err
}

// keepRequesting sends requests to a service until stop is called, and fails the test if one of them fails.
func (a *agent) keepRequesting(service string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		sent, failures := 0, map[string]int{}
		for ; backoff.Sleep(ctx, 20*time.Millisecond) == nil; sent++ {
			if err := a.requestByName(service); err != nil {
				failures[err.Error()]++
			}
		}
		a.t.Logf("%s: %d requests sent, failed: %v", service, sent, failures)
		if sent == 0 || len(failures) > 0 {
			a.t.Fail()
		}
	})
	stop = func() { cancel(); wg.Wait() }
	a.t.Cleanup(stop)
	return stop
}

// registers waits until the container's instance has the service ID that its name implies.
func (a *agent) registers(service, container string) {
	a.t.Helper()
	testutil.Eventually(a.t, soon, 10*time.Millisecond, func() error {
		b, err := a.get("/v1/catalog/service/" + service)
		if err == nil && !strings.Contains(string(b), `"e2e:`+container+`:8080"`) {
			err = fmt.Errorf("%s is not in %s", container, b)
		}
		return err
	})
}

// A dockerd that restarts with live-restore reports every HEALTHCHECK as starting, and runs no exec check meanwhile.
func TestEngine_LiveRestoreKeepsHealth(t *testing.T) {
	t.Parallel()
	e := dockertest.Start(t, "--live-restore")
	a := startAgent(t, e.Host(), "-dev", "-docker-internal") // published ports need dockerd's proxy here
	state, image := t.TempDir(), checkedImage(t, e, "3s")
	run := func(name string, args ...string) {
		e.Docker(slices.Concat([]string{"run", "-d", "--name", name, "--expose", "8080", "-v", state + ":/state",
			"-l", "SERVICE_NAME=" + name}, args, []string{"-name", name, "-health", "/state/" + name, "8080"})...)
	}
	run("probed", image)
	run("execed", "-l", "SERVICE_CHECK_DOCKER=/webapp -check http://127.0.0.1:8080/health",
		"-l", "SERVICE_CHECK_SHELL=none", "-l", "SERVICE_CHECK_INTERVAL=1s", "-l", "SERVICE_CHECK_TIMEOUT=30s",
		dockertest.Image)
	var stops []func()
	for _, name := range []string{"probed", "execed"} {
		testutil.Eventually(t, soon, 10*time.Millisecond, func() error { return a.requestByName(name) })
		stops = append(stops, a.keepRequesting(name))
	}
	e.Down()
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		b, err := a.get("/v1/agent/checks")
		if err == nil && !strings.Contains(string(b), "Docker does not answer") {
			err = fmt.Errorf("the exec check has not missed the engine yet: %s", b)
		}
		return err
	})
	e.Up()
	run("later", dockertest.Image)
	a.registers("later", "later") // the agent has reconnected
	testutil.Eventually(t, soon, 50*time.Millisecond, func() error {
		if status := e.Docker("inspect", "-f", "{{.State.Health.Status}}", "probed"); status != "healthy" {
			return errors.New(status)
		}
		return nil
	})
	for _, stop := range stops {
		stop()
	}
	writeFile(t, filepath.Join(state, "execed"), "")
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		if checks := a.checksOf("execed"); checks[0].Status == berth.StatusPassing {
			return errors.New("the exec check has not resumed")
		}
		return nil
	})
}

// A container that has mounted the socket file keeps the deleted one when dockerd restarts.
func TestEngine_SocketMountAfterLiveRestore(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	e := dockertest.StartIn(t, dockertest.Netns(t), "--live-restore")
	compose, err := os.ReadFile("../../compose/one-host/compose.yaml")
	testutil.NoError(t, err)
	mounts := map[string]string{"file": "/var/run/docker.sock:/var/run/docker.sock"}
	for word := range strings.FieldsSeq(string(compose)) {
		if strings.HasPrefix(word, "/var/run") && strings.Contains(word, ":/") {
			mounts["shipped"] = word
		}
	}
	says := func(agent, text string, args ...string) {
		t.Helper()
		testutil.Eventually(t, soon, 100*time.Millisecond, func() error {
			out, _ := e.TryDocker(append([]string{"exec", agent, "/berth"}, args...)...)
			if !strings.Contains(out, text) {
				return fmt.Errorf("%v with the mount %s does not say %q:\n%s", args, mounts[agent], text, out)
			}
			return nil
		})
	}
	for name, mount := range mounts {
		e.Docker("run", "-d", "--name", name, "--network", "none", "--user", "0:0", "-v", mount,
			"-v", berthBin(t)+":/berth:ro", "--entrypoint", "/berth", dockertest.Image, "agent", "-dev")
	}
	for name := range mounts {
		says(name, "healthy: leader", "health")
	}
	e.Restart()
	e.Docker("run", "-d", "-p", "8080", "-l", "SERVICE_NAME=newcomer", dockertest.Image)
	says("shipped", "newcomer", "catalog", "services")
	says("shipped", "healthy: leader", "health")

	const remedy = "/var/run:/var/run:ro"
	says("file", remedy, "health")
	says("file", remedy, "doctor")
	if out, err := e.TryDocker("exec", "file", "/berth", "health"); err == nil {
		t.Errorf("berth health succeeds: %s", out)
	}
	if log := e.Docker("logs", "file"); !strings.Contains(log, remedy) {
		t.Errorf("the log lacks the remedy:\n%s", log)
	}
}

func TestEngine_RequestedRestartsAreNoCrashLoop(t *testing.T) {
	e := dockertest.Shared(t)
	a := startAgent(t, e.Host(), "-dev")
	e.Docker("run", "-d", "--name", "edited", "--restart", "always", "-l", "SERVICE_NAME=edited", "-p", "8080",
		dockertest.Image)
	for i := range 4 {
		if i%2 == 0 {
			e.Docker("restart", "-t", "1", "edited")
		} else {
			e.Docker("stop", "-t", "1", "edited")
			e.Docker("start", "edited")
		}
		started := e.Docker("inspect", "-f", "{{.State.StartedAt}}", "edited")
		testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
			if out, _ := a.get("/v1/agent/metrics?format=prometheus"); !strings.Contains(string(out),
				"docker_flaps_damped_total 0\n") {
				t.Fatalf("restart %d was damped", i+1)
			}
			b, err := a.get("/v1/health/service/edited?passing")
			if err == nil && !strings.Contains(string(b), started) {
				err = fmt.Errorf("the run of %s is not in %s", started, b)
			}
			return err
		})
	}
}

// The default service ID contains the container's name. What an operator did to an instance follows the container.
func TestEngine_RenameKeepsDrainAndDeregistration(t *testing.T) {
	e := dockertest.Shared(t)
	a := startAgent(t, e.Host(), "-dev")
	run := func(service, name string, labels ...string) {
		e.Docker(slices.Concat([]string{"run", "-d", "--name", name, "-p", "8080", "-l", "SERVICE_NAME=" + service},
			labels, []string{dockertest.Image})...)
		a.registers(service, name)
	}
	put := func(path string) {
		_, err := a.put("/v1/agent/"+path, "")
		testutil.NoError(t, err)
	}
	expect := func(what string, holds func() error) {
		t.Helper()
		if err := holds(); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	run("drained", "blue")
	run("removed", "cron")
	run("reporting", "ttl", "-l", "SERVICE_CHECK_TTL=1h")
	put("service/maintenance/e2e:blue:8080?enable=true")
	put("service/deregister/e2e:cron:8080")
	put("check/pass/service:e2e:ttl:8080")
	for _, name := range []string{"cron", "ttl", "blue"} {
		e.Docker("rename", name, name+"-2")
	}
	a.registers("reporting", "ttl-2")
	a.registers("drained", "blue-2")
	expect("a drained container after a rename", a.unnamed("drained"))
	expect("a deregistered container after a rename", a.unnamed("removed"))
	expect("a passing container after a rename", a.named("reporting"))

	// A redeploy that keeps the old container for a rollback.
	put("service/maintenance/e2e:blue-2:8080?enable=true")
	e.Docker("stop", "-t", "1", "blue-2")
	e.Docker("rename", "blue-2", "blue-old")
	run("successor", "blue-2")
	expect("a new container with a drained one's name", a.named("successor"))
	e.Docker("start", "blue-old")
	a.registers("drained", "blue-old")
	expect("a drained container that was renamed while stopped", a.unnamed("drained"))

	e.Docker("rm", "-f", "cron-2")
	run("removed", "cron-2")
}

// The same holds at another agent, which knows nothing of containers.
func TestRegistry_DrainFollowsTheContainer(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	a := startAgent(t, "", "-dev")
	r := registratorAt(t, e, a)
	run := func() {
		e.Docker("run", "-d", "--name", "web", "-p", "25934:8080", "-l", "SERVICE_NAME=web",
			"-l", "SERVICE_CHECK_TTL=1h", dockertest.Image)
	}
	has := func(want string) {
		t.Helper()
		testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
			var got []string
			for _, c := range a.checksOf("web") {
				if c.Until != 0 {
					c.Status += " (" + c.Notes + ", with an end)"
				}
				got = append(got, c.CheckID+"="+c.Status)
			}
			if slices.Sort(got); strings.Join(got, ", ") != want {
				return fmt.Errorf("the checks are %q, want %s", got, want)
			}
			return nil
		})
	}
	const fresh = "service:docker1:web:8080=critical"
	run()
	has(fresh)
	for _, path := range []string{
		"check/pass/service:docker1:web:8080", "service/maintenance/docker1:web:8080?enable=true&for=1h&reason=disk",
	} {
		_, err := a.put("/v1/agent/"+path, "")
		testutil.NoError(t, err)
	}
	for _, names := range [][2]string{{"web", "old"}, {"old", "web"}} {
		e.Docker("rename", names[0], names[1])
		id := "docker1:" + names[1] + ":8080"
		has("_service_maintenance:" + id + "=critical (disk, with an end), service:" + id + "=passing")
	}
	r.stop() // so that it does not see the name free
	e.Docker("rm", "-f", "web")
	run()
	r.start()
	has(fresh)
}

// Fabio routes to an instance while any one of its checks passes, unless checksRequired is "all".
func TestRegistrator_FailingCheckLeavesNoPassingOne(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	a := startRegistrator(t, e)
	// The HEALTHCHECK passes on port 8080, and nothing listens on the service's port.
	e.Docker("run", "-d", "--name", "shop", "-p", "9000", "-l", "SERVICE_9000_NAME=shop",
		"-l", "SERVICE_9000_CHECK_HTTP=/health", checkedImage(t, e, "200ms"), "8080")
	var checks []berth.Check
	testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
		a.getJSON("/v1/health/checks/shop", &checks)
		if len(checks) == 0 || slices.ContainsFunc(checks, func(c berth.Check) bool {
			return c.Type == berth.CheckDocker && c.Status != berth.StatusPassing
		}) {
			return fmt.Errorf("the container is not healthy yet: %+v", checks)
		}
		return nil
	})
	for _, c := range checks {
		if c.Status == berth.StatusPassing {
			t.Errorf("check %s passes, so Fabio keeps the route", c.CheckID)
		}
	}
}
