//go:build e2e

package docs

import (
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

func TestDemo_CallsAServiceByName(t *testing.T) {
	t.Parallel()
	dockertest.Require(t)
	requireBinary(t)
	h := newDockerHost(t)
	run := func(line string) string {
		out, err := h.command(line).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		return string(out)
	}
	const state = "cat /etc/resolv.conf; docker ps -aq; docker network ls -q; docker volume ls -q"
	before := run(state)
	out := run("timeout 10m scripts/demo/demo.sh")
	t.Log(out)

	const request = `docker run [^\n]* http://web\.service\.consul:8080\n`
	const story = `(?s)-l SERVICE_8080_NAME=web.*` + request + `hello-from-web-1\n.*` +
		`(web\.service\.consul\.\s+0\s+A\s+\S+\n){2}.*docker stop web-1.*` + request + `hello-from-web-2\n.*Done`
	if !regexp.MustCompile(story).MatchString(out) {
		t.Errorf("the output does not match %s", story)
	}
	if alarm := regexp.MustCompile(`(?i)warn|error|no url`).FindString(out); alarm != "" {
		t.Errorf("the output has %q", alarm)
	}
	if lines := strings.Count(out, "\n"); lines > 40 {
		t.Errorf("the output has %d lines, want at most 40", lines)
	}
	testutil.Equal(t, run(state), before)
}
