//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// registratorAt runs registrator's command line against an agent, with nothing else: no data directory, no port.
func registratorAt(t *testing.T, e *dockertest.Engine, a *agent, flags ...string) *process {
	t.Helper()
	env := append(os.Environ(), "DOCKER_HOST="+e.Host(), "BERTH_NODE_NAME=docker1")
	args := append([]string{"registrator"}, flags...)
	return startProcess(t, env, berthBin(t), append(args, fmt.Sprintf("consul://localhost:%d", a.http))...)
}

func (p *process) logs(text string) func() error {
	return func() error {
		if !strings.Contains(p.Log.String(), text) {
			return fmt.Errorf("the log lacks %q", text)
		}
		return nil
	}
}

// What registrator's users expect: the containers are in the catalog of the agent that the address names, and come back when that
// agent has lost everything.
func TestRegistry_FollowsContainers(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	a := startAgent(t, "", "-dev")
	for _, service := range []string{
		`{"Name": "other", "Port": 1}`, `{"ID": "docker2:x:80", "Name": "neighbour", "Port": 2, "Meta": {"registrator-owner": "docker2/1"}}`, // both stay
		`{"ID": "docker1:gone:80", "Name": "leftover", "Port": 80}`, // of registrator itself
	} {
		_, err := a.put("/v1/agent/service/register", service)
		testutil.NoError(t, err)
	}
	r := registratorAt(t, e, a, "-internal", "-cleanup", "-resync", "1")

	web := e.Docker("run", "-d", "--name", "web", "--expose", "8080", "-e", "SERVICE_NAME=web", "-e", "SERVICE_TAGS=a,b",
		"-e", "SERVICE_CHECK_HTTP=/health", "-e", "SERVICE_CHECK_INTERVAL=1s", dockertest.Image)
	a.lists("other other:1", "docker2:x:80 neighbour:2 registrator-owner=docker2/1", "docker1:web:8080 web:8080 a,b "+a.owner("docker1:web:8080"))
	passing := func() error { return a.resolves("web.service.consul", dns.TypeA) } // only a healthy instance is in DNS
	testutil.Eventually(t, soon, 20*time.Millisecond, passing)
	ip, _, err := a.answers("web.service.consul", dns.TypeA)
	testutil.NoError(t, err)
	testutil.Equal(t, ip, []string{e.Docker("inspect", "-f", "{{.NetworkSettings.IPAddress}}", web)})

	a.kill()
	testutil.Eventually(t, soon, 20*time.Millisecond, r.logs("the agent does not answer, trying again"))
	a.start() // a dev agent has lost all
	testutil.Eventually(t, soon, 20*time.Millisecond, passing)
	if n := strings.Count(r.Log.String(), "does not answer"); n != 1 {
		t.Errorf("%d lines about the agent that does not answer, want 1", n)
	}

	// What was registered before this program's restart is updated, what has ended meanwhile is removed.
	r.stop()
	e.Docker("rm", "-f", "web")
	registratorAt(t, e, a, "-resync", "1")
	testutil.Eventually(t, soon, 20*time.Millisecond, func() error { return a.gone("web.service.consul") })
}

// owner is the metadata by which a service is known again.
func (a *agent) owner(id string) (pair string) {
	a.t.Helper()
	testutil.Eventually(a.t, soon, 20*time.Millisecond, func() error {
		var services map[string]struct{ Meta map[string]string }
		a.getJSON("/v1/agent/services", &services)
		owner := services[id].Meta["registrator-owner"]
		if pair = "registrator-owner=" + owner; owner == "" {
			return fmt.Errorf("%s is not registered", id)
		}
		return nil
	})
	return pair
}

// Docker's HEALTHCHECK and the state of a container decide at the other agent, too.
func TestRegistry_HealthOfDocker(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	a := startAgent(t, "", "-dev")
	registratorAt(t, e, a)
	e.Docker("run", "-d", "--name", "sick", "-p", "25931:8080", "-l", "SERVICE_NAME=sick", "--health-interval", "1s", "--health-retries", "1",
		"--health-cmd", "true", dockertest.Image) // the image has no shell for it: unhealthy
	status := func(want, output string) func() error {
		return func() error {
			var checks map[string]struct{ ServiceID, Status, Output string }
			a.getJSON("/v1/agent/checks", &checks)
			if c := checks["docker:docker1:sick:8080"]; c.Status != want || !strings.Contains(c.Output, output) {
				return fmt.Errorf("want %s with %q, got %+v", want, output, checks)
			}
			return nil
		}
	}
	testutil.Eventually(t, soon, 20*time.Millisecond, status("critical", "unhealthy"))
	_, err := a.put("/v1/agent/service/maintenance/docker1:sick:8080?enable=true", "")
	testutil.NoError(t, err)
	e.Docker("run", "-d", "--name", "web", "-p", "25933:8080", "-l", "SERVICE_NAME=web", dockertest.Image)
	e.Docker("pause", "web")
	testutil.Eventually(t, soon, 20*time.Millisecond, a.has(1, "web"))
	e.Docker("unpause", "web")
	testutil.Eventually(t, soon, 20*time.Millisecond, a.has(0, "web"))
	testutil.NoError(t, a.has(2, "sick")()) // the maintenance stays
	e.Docker("rm", "-f", "web", "sick")
	a.lists()
}

// has compares the number of checks of a service, all of them critical.
func (a *agent) has(checks int, service string) func() error {
	return func() error {
		got := a.checksOf(service)
		if len(got) != checks || slices.ContainsFunc(got, func(c berth.Check) bool { return c.Status != "critical" }) {
			return fmt.Errorf("checks of %s: %+v, want %d critical ones", service, got, checks)
		}
		return nil
	}
}

// An agent that watches the same engine has registered everything already.
func TestRegistry_AgentOfTheSameEngine(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	a := startAgent(t, e.Host(), "-dev")
	e.Docker("run", "-d", "--name", "web", "-p", "25932:8080", "-l", "SERVICE_NAME=web", dockertest.Image)
	a.lists("e2e:web:8080 web:25932")
	r := registratorAt(t, e, a, "-resync", "1")
	testutil.Eventually(t, soon, 20*time.Millisecond, r.logs("watches this Docker engine itself"))
	a.lists("e2e:web:8080 web:25932")
}

func TestRegistry_NoAgent(t *testing.T) {
	testutil.Long(t)
	e := dockertest.Shared(t)
	r := startProcess(t, append(os.Environ(), "DOCKER_HOST="+e.Host()), berthBin(t), "registrator", "-retry-attempts", "2", "-retry-interval", "10",
		fmt.Sprintf("consul://127.0.0.1:%d", testutil.FreePort(t)))
	select {
	case <-r.Done:
	case <-time.After(soon):
		t.Fatal("it goes on after the last attempt")
	}
	testutil.Equal(t, r.Cmd.ProcessState.ExitCode(), 1)
	lines := strings.Split(strings.TrimSpace(r.Log.String()), "\n")
	if !slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l, "==> the agent does not answer: ") }) {
		t.Errorf("got %q", lines)
	}
}
