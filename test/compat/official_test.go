//go:build programs

package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// pathInImage is where the official images have their static binaries.
var pathInImage = map[string]string{
	"prometheus": "/bin/prometheus",
	"traefik":    "/usr/local/bin/traefik",
}

// official returns the binary that BERTH_TEST_<NAME> names, or else the one from the program's
// official image. Without either it skips the test.
func official(t *testing.T, name string) string {
	t.Helper()
	if path := os.Getenv("BERTH_TEST_" + strings.ToUpper(name)); path != "" {
		return path
	}
	const unavailable = 3 // an exit status of the script
	var reason strings.Builder
	find := exec.CommandContext(t.Context(), "../../scripts/test/standin.sh", name)
	find.Stderr = &reason
	image, err := find.Output()
	if find.ProcessState.ExitCode() == unavailable {
		t.Skip(reason.String())
	}
	if err != nil {
		t.Fatalf("the image of %s: %v\n%s", name, err, &reason)
	}
	container := docker(t, "create", strings.TrimSpace(string(image)))
	defer docker(t, "rm", "-v", container)
	path := filepath.Join(t.TempDir(), name)
	docker(t, "cp", "-L", container+":"+pathInImage[name], path)
	return path
}

func docker(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("docker", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("docker %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}
