package registrator_test

import (
	"bytes"
	"context"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

func withHealthcheck(c *enginetest.Container) { c.Health = "starting" }

// liveRestore restarts the engine as dockerd does with live-restore: processes stay, and HEALTHCHECKs begin anew.
func (h *harness) liveRestore(meanwhile func()) {
	h.eng.Down()
	for _, c := range h.eng.Containers() {
		h.eng.Change(c.ID, withHealthcheck)
	}
	meanwhile()
	h.eng.Up()
	h.pass(15 * time.Second)
}

// probe adds results to the log of a HEALTHCHECK, one a second.
func (h *harness) probe(id string, exitCodes ...int) {
	for _, code := range exitCodes {
		h.pass(time.Second)
		h.eng.Change(id, func(c *enginetest.Container) {
			c.Probes = append(c.Probes, enginetest.Probe{At: time.Now(), ExitCode: code})
		})
	}
}

func TestLiveRestore_KeepsTheHealthOfTheSameProcess(t *testing.T) {
	for _, agentRestarts := range []bool{false, true} {
		dir := t.TempDir()
		config := func(c *registrator.Config) { c.DataDir, c.HealthStarting = dir, berth.StatusWarning }
		bubble(t, nil, config, func(t *testing.T, h *harness) {
			good, bad := h.web("good", "1", withHealthcheck), h.web("bad", "2", withHealthcheck)
			restarted := h.web("restarted", "3", withHealthcheck)
			h.web("slow", "4", withHealthcheck)
			h.probe(restarted, 0)
			h.eng.SetHealth(good, "healthy", "")
			h.eng.SetHealth(restarted, "healthy", "")
			h.eng.SetHealth(bad, "unhealthy", "503")
			h.pass(time.Second)
			h.liveRestore(func() {
				h.eng.Die(restarted, 1, false)
				h.eng.Start(restarted)
			})
			if agentRestarts {
				h.end()
				h = startHarness(t, h.eng, config)
				defer h.end()
				h.pass(time.Second)
			}
			starting := []string{sid("restarted") + " warning/starting", sid("slow") + " warning/starting"}
			h.want("before the next probe",
				append(starting, sid("good")+" passing/healthy", sid("bad")+" critical/unhealthy: 503")...)
			h.eng.SetHealth(good, "unhealthy", "500")
			h.eng.SetHealth(bad, "healthy", "")
			h.pass(time.Second)
			h.want("after it",
				append(starting, sid("good")+" critical/unhealthy: 500", sid("bad")+" passing/healthy")...)
		})
	}
}

func TestHealthcheck_OutputHasNoCredentialsOfURLs(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		h.eng.SetHealth(h.web("web", "1", withHealthcheck), "unhealthy", "http://admin:PW@localhost/x?apikey=KEY: 503")
		h.pass(time.Second)
		h.want("failing", sid("web")+" critical/unhealthy: http://hidden@localhost/x?apikey=hidden: 503")
	})
}

// Docker counts no failures of a "starting" container during its start period, and sends no event.
func TestLiveRestore_FailuresCountInTheStartPeriod(t *testing.T) {
	bubble(t, nil, nil, func(t *testing.T, h *harness) {
		id := h.web("web", "1", withHealthcheck, func(c *enginetest.Container) { c.StartPeriod = time.Hour })
		h.eng.SetHealth(id, "healthy", "")
		h.pass(time.Second)
		h.liveRestore(func() {})
		h.probe(id, 1, 1)
		h.pass(10 * time.Second)
		h.want("below the retries", sid("web")+" passing/healthy")
		h.probe(id, 1)
		h.pass(10 * time.Second)
		h.want("at the retries", sid("web")+" critical/unhealthy")
	})
}

// dataDirWith returns a data directory whose docker.json is a fixture, with this node and boot filled in.
func dataDirWith(t *testing.T, name string) string {
	t.Helper()
	fixture, err := os.ReadFile("testdata/" + name)
	testutil.NoError(t, err)
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	fixture = bytes.Replace(fixture, []byte("this boot"), bytes.TrimSpace(boot), 1)
	fixture = bytes.ReplaceAll(fixture, []byte("node1"), []byte(realNode))
	dir := t.TempDir()
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, "docker.json"), fixture, 0o600))
	return dir
}

func TestLiveRestore_StoredFormatOpens(t *testing.T) {
	dir := dataDirWith(t, "docker-health-v1.json")
	run := func(e *enginetest.Engine) { e.Run(webContainer("web", "1000", withHealthcheck)) }
	bubble(t, run, func(c *registrator.Config) { c.DataDir = dir }, func(t *testing.T, h *harness) {
		h.pass(time.Second)
		h.want("after the first inspect", sid("web")+" critical/unhealthy: Health check exceeded timeout (30s)")
	})
}

// An exec check keeps its status while the engine is away, so the port is probed as if there were no check.
func TestEngineAway_PortWithAnExecCheckIsProbed(t *testing.T) {
	refuse := func(c *registrator.Config) {
		c.Probe = func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
	}
	bubble(t, nil, refuse, func(t *testing.T, h *harness) {
		h.web("exec", "1", func(c *enginetest.Container) { c.Labels["SERVICE_CHECK_DOCKER"] = "true" })
		h.web("http", "2", func(c *enginetest.Container) { c.Labels["SERVICE_CHECK_HTTP"] = "/" })
		h.pass(time.Second)
		h.eng.Down()
		h.pass(time.Minute)
		h.want("without the engine",
			sid("http"), sid("exec")+" critical/docker does not answer and the port refuses connections")
	})
}

func TestRegistratorProfile_HealthcheckShowsOnlyFailuresBesideACheck(t *testing.T) {
	bubble(t, nil, func(c *registrator.Config) { c.Profile = "registrator" }, func(t *testing.T, h *harness) {
		both := h.web("both", "1", withHealthcheck,
			func(c *enginetest.Container) { c.Labels["SERVICE_CHECK_HTTP"] = "/" })
		only := h.web("only", "2", withHealthcheck)
		h.eng.SetHealth(only, "healthy", "")
		alone := sid("only") + " passing/healthy"
		h.pass(time.Second)
		h.want("starting", alone, sid("both")+" critical/starting")
		const timeout = "Health check exceeded timeout (30s)"
		for output, want := range map[string]string{
			"503":   "unhealthy: 503",
			timeout: berth.OutputTimedOut + "unhealthy: " + timeout, // so that DNS may hold it
		} {
			h.eng.SetHealth(both, "healthy", "")
			h.pass(time.Second)
			h.want("healthy", alone, sid("both"))
			h.eng.SetHealth(both, "unhealthy", output)
			h.pass(time.Second)
			h.want("unhealthy", alone, sid("both")+" critical/"+want)
		}
	})
}
