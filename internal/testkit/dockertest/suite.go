package dockertest

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Suite is the Debian suite whose Docker an engine runs. `make fetch` unpacks it.
type Suite string

// The suites that BERTH_TEST_ENGINE may name.
const (
	Oldest Suite = "bookworm" // Docker 20.10, without Compose
	Stable Suite = "trixie"   // Docker 26.1, Compose 2.26
	Newest Suite = "unstable"
	System Suite = "system" // whatever is on the PATH
)

// Default is the suite of Start, StartIn and Shared: BERTH_TEST_ENGINE, or Stable, or System
// on a machine that cannot fetch Debian's packages.
func Default() Suite {
	fallback := Stable
	if _, err := exec.LookPath("apt-get"); err != nil {
		fallback = System
	}
	return cmp.Or(Suite(os.Getenv("BERTH_TEST_ENGINE")), fallback)
}

// Fetch skips as Start does, for a test that calls Start in a child process.
func Fetch(t testing.TB) {
	t.Helper()
	Require(t)
	Default().binDir(t)
}

// BinDir is the directory of the default suite's programs, for a test that starts dockerd in its own way.
func BinDir(t testing.TB) string {
	t.Helper()
	Require(t)
	return Default().binDir(t)
}

// binDirs maps a Suite to the directory of its programs.
var binDirs sync.Map

// binDir returns the directory of the suite's docker command. It downloads nothing.
func (s Suite) binDir(t testing.TB) string {
	t.Helper()
	if s == System {
		docker, _ := exec.LookPath("docker") // Require has found it
		return filepath.Dir(docker)
	}
	if dir, ok := binDirs.Load(s); ok {
		return dir.(string)
	}
	root := output(t, "go", "list", "-m", "-f", "{{.Dir}}", "berth")
	dir, err := tryOutput(filepath.Join(root, "scripts/test/engine.sh"), string(s))
	if err != nil {
		unavailable(t, err.Error())
	}
	binDirs.Store(s, dir)
	return dir
}

func output(t testing.TB, name string, args ...string) string {
	t.Helper()
	out, err := tryOutput(name, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func tryOutput(name string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(name, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w: %s", cmd.Args, err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// Upgrade restarts the engine with the programs of another suite, on the same data.
func (e *Engine) Upgrade(to Suite) {
	e.t.Helper()
	e.Down()
	e.bin = to.binDir(e.t)
	e.Up()
}

// Major returns the major version of the running engine, such as 26.
func (e *Engine) Major() int {
	e.t.Helper()
	version := e.Docker("version", "--format", "{{.Server.Version}}")
	first, _, _ := strings.Cut(version, ".")
	major, err := strconv.Atoi(first)
	if err != nil {
		e.t.Fatalf("engine version %q: %v", version, err)
	}
	return major
}
