package dockertest

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
)

// Require ends the test as skipped when no engine can be run here; with BERTH_REQUIRE_DOCKER=1
// it fails instead.
func Require(t testing.TB) {
	t.Helper()
	if why := obstacle(); why != "" {
		unavailable(t, why)
	}
}

func unavailable(t testing.TB, why string) {
	t.Helper()
	if os.Getenv("BERTH_REQUIRE_DOCKER") == "1" {
		t.Fatalf("a Docker engine is required: %s", why)
	}
	t.Skipf("no Docker engine can be run here: %s", why)
}

// obstacle says why this process cannot run an engine, or is "".
var obstacle = sync.OnceValue(func() string {
	if os.Getuid() != 0 {
		return "not root"
	}
	for _, tool := range []string{"dockerd", "docker", "ip", "unshare"} {
		if _, err := exec.LookPath(tool); err != nil {
			return tool + " is not installed"
		}
	}
	// Root in an unprivileged container has the programs, but not the capabilities.
	out, err := exec.Command("unshare", "-mn", "ip", "link", "add", "probe", "type", "bridge").CombinedOutput()
	if err != nil {
		return fmt.Sprintf("cannot create namespaces and bridges: %s (%v)", strings.TrimSpace(string(out)), err)
	}
	return ""
})
