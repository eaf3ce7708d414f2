//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// dockerUnit has the ordering of Docker 28's unit.
const dockerUnit = `[Unit]
After=network-online.target nss-lookup.target docker.socket containerd.service time-set.target
Wants=network-online.target
[Service]
Type=notify
ExecStart=/bin/true
`

// systemd breaks an ordering cycle by dropping one of the start jobs.
func TestBoot_UnitHasNoCycleWithDocker(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd-analyze is missing: install systemd")
	}
	unit, err := os.ReadFile("../../packaging/berth.service")
	testutil.NoError(t, err)
	shutdownUnit, err := os.ReadFile("../../packaging/berth-shutdown.service")
	testutil.NoError(t, err)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"berth-shutdown.service": string(shutdownUnit),
		"berth.service":          strings.ReplaceAll(string(unit), "/usr/bin/berth", "/bin/true"),
		"docker.service":         dockerUnit,
		"both.target":            "[Unit]\nWants=berth.service docker.service\n",
	} {
		writeFile(t, filepath.Join(dir, name), text)
	}
	verify := exec.Command("systemd-analyze", "verify", "--man=no", "both.target")
	verify.Dir = dir
	verify.Env = append(os.Environ(), "SYSTEMD_LOG_TARGET=console")
	out, err := verify.CombinedOutput()
	if err != nil || strings.Contains(string(out), "ordering cycle") {
		t.Fatalf("%v\n%s", err, out)
	}
}

// At boot the agent starts first: there is no socket, no docker0 and no other bridge.
func TestBoot_AgentPicksUpEngineAndBridges(t *testing.T) {
	testutil.Long(t)
	dockertest.Require(t)
	t.Parallel()
	host := dockertest.Netns(t)

	socket := filepath.Join(t.TempDir(), "sock")
	inHost := []string{"--net=/run/netns/" + host, berthBin(t)}
	startProcess(t, append(os.Environ(), "DOCKER_HOST=unix://"+socket), "nsenter", append(inHost,
		"agent", "-server", "-bootstrap", "-bind", "127.0.0.1", "-data-dir", t.TempDir())...)
	testutil.Eventually(t, soon, 50*time.Millisecond, func() error {
		return exec.Command("nsenter", append(inHost, "kv", "put", "started", "1")...).Run()
	})

	e := dockertest.StartIn(t, host, "-H", "unix://"+socket)
	addresses, err := exec.Command("ip", "-n", host, "-4", "-br", "addr", "show", "docker0").Output()
	testutil.NoError(t, err)
	docker0, _, _ := strings.Cut(strings.Fields(string(addresses))[2], "/")
	resolvesOn := func(network string) {
		t.Helper()
		id := e.Docker("run", "-d", "--network", network, "--dns", docker0, "--expose", "8080",
			"-l", "SERVICE_8080_NAME="+network, "-l", "SERVICE_ADDRESS_MODE=internal",
			dockertest.Image)
		url := "http://" + network + ".service.consul:8080/"
		testutil.Eventually(t, soon, 200*time.Millisecond, func() error {
			if out, err := e.TryDocker("exec", id, "/webapp", "-check", url); err != nil {
				return fmt.Errorf("on network %s: %w: %s", network, err, out)
			}
			return nil
		})
	}
	resolvesOn("bridge")
	// Not a private range: its clients are allowed only because it is on one of Docker's bridges.
	e.Docker("network", "create", "--subnet", "198.51.100.0/24", "late")
	resolvesOn("late")
}
