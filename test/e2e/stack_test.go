//go:build e2e

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

// debRoot unpacks Debian packages below build/debroot and gives the folder, with the environment
// that its programs need. Where they cannot be fetched the test is skipped, unless
// BERTH_REQUIRE_DOCKER=1 says that everything must run.
func debRoot(t *testing.T, name string, packages ...string) (string, []string) {
	t.Helper()
	dir, err := filepath.Abs("../../build/debroot/" + name)
	testutil.NoError(t, err)
	cmd := exec.Command("../../scripts/test/debroot.sh", append([]string{dir}, packages...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		if os.Getenv("BERTH_REQUIRE_DOCKER") == "1" {
			t.Fatalf("fetch %v: %v\n%s", packages, err, out)
		}
		t.Skipf("%v cannot be fetched here: %s", packages, out)
	}
	libs, err := os.ReadFile(filepath.Join(dir, ".libs"))
	testutil.NoError(t, err)
	return dir, append(os.Environ(), "LD_LIBRARY_PATH="+strings.TrimSpace(string(libs)))
}

type process struct {
	*testagent.Process
	t testing.TB
}

func (p *process) start() { p.Start() }

// stop ends the program as an operator would.
func (p *process) stop() { p.Stop(syscall.SIGTERM) }

// kill ends the program as a crash would.
func (p *process) kill() { p.Stop(syscall.SIGKILL) }

func startProcess(t testing.TB, env []string, program string, args ...string) *process {
	t.Helper()
	p := testagent.NewProcess(t, env, append([]string{program}, args...)...)
	p.Start()
	return &process{p, t}
}

func tail(s string, n int) string { return s[max(0, len(s)-n):] }

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	testutil.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}
