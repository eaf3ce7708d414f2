package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

func TestLive_Health_WarnsOfWhatDoctorLists(t *testing.T) {
	t.Parallel()
	deadSocket := filepath.Join(t.TempDir(), "docker.sock")
	testutil.NoError(t, os.WriteFile(deadSocket, nil, 0o600))
	program := filepath.Join(t.TempDir(), "private-pager")
	a := startLive(t, "-docker", "unix://"+deadSocket, "-config", fmt.Sprintf("{notify: {command: [%q]}}", program))
	a.awaitProblems(problems.KindDockerUnreachable, problems.KindNotificationFailed)
	a.run("doctor").mustSay(t, hasProblems, "private-pager")
	r := a.run("health")
	r.mustSay(t, 0, "warning: Docker does not answer", "warning: this host cannot deliver notifications")
	if strings.Contains(r.stderr, "private-pager") {
		t.Errorf("a request that needs no token shows the configuration: %s", r.stderr)
	}
}
