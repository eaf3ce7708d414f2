// Package testagent runs berth, and the programs around it, as child processes of a test.
package testagent

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"berth/internal/testkit/testutil"
)

// Binary is the berth that the suites in test/ run: BERTH_BIN, or what `make build` has built.
func Binary() string {
	path, _ := filepath.Abs(cmp.Or(os.Getenv("BERTH_BIN"), "../../bin/berth")) // an empty path fails at the start
	return path
}

// Env is an environment without the machine's resolver and Docker engine. Variables in more override it.
func Env(more ...string) []string {
	isolated := append(os.Environ(), testutil.NoResolver, "DOCKER_HOST=unix:///nonexistent/no-engine.sock")
	return append(isolated, more...)
}

// Ports are the ports on which an agent listens.
type Ports struct{ HTTP, DNS, Server, LAN, WAN int }

// New prepares an agent with Env and free ports on loopback. Flags in argv override both.
func New(t testing.TB, argv ...string) (*Process, Ports) {
	t.Helper()
	if !networkChosen {
		t.Fatal("call testagent.Isolate in TestMain, or opt out with testagent.KeepRoutes")
	}
	p := NewProcess(t, Env("BERTH_BIND_ADDR=127.0.0.1"), argv...)
	port := func(name string) int {
		port := testutil.FreePort(t)
		p.Env = append(p.Env, fmt.Sprintf("BERTH_PORTS_%s=%d", name, port))
		return port
	}
	return p, Ports{port("HTTP"), port("DNS"), port("SERVER"), port("SERF_LAN"), port("SERF_WAN")}
}

// isolatedVariable keeps Isolate from repeating itself, also in children of the test binary.
const isolatedVariable = "BERTH_TEST_ISOLATED"

var networkChosen bool

// KeepRoutes opts out of Isolate, for a suite that needs the machine's network, such as its Docker bridges.
func KeepRoutes() { networkChosen = true }

// Isolate restarts the test binary in a network namespace that has only loopback, which tests and agents share.
// Call it first in TestMain. It does nothing where no namespace can be made, as without root.
func Isolate() {
	networkChosen = true
	offline := func(argv ...string) *exec.Cmd {
		return exec.Command("unshare", append([]string{"-n", "sh", "-ec", `ip link set lo up; exec "$@"`, "sh"}, argv...)...)
	}
	// A process of testutil.Offline has its namespace already, and is root there even if the user is not.
	if os.Getenv(isolatedVariable) != "" || os.Getenv(testutil.OfflineVariable) != "" || offline("true").Run() != nil {
		return
	}
	cmd := offline(os.Args...)
	panic(syscall.Exec(cmd.Path, cmd.Args, append(os.Environ(), isolatedVariable+"=1")))
}
