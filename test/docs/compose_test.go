//go:build e2e

package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"

	"gopkg.in/yaml.v3"
)

// `docker compose up` at the root, on an engine that has only the base images.
func TestCompose_UpIsTheDemo(t *testing.T) {
	requireBinary(t)
	config := filepath.Join(t.TempDir(), "daemon.json")
	containerdStore := []byte(`{"features": {"containerd-snapshotter": true}}`)
	testutil.NoError(t, os.WriteFile(config, containerdStore, 0o600))
	h := newDockerHost(t, "--config-file", config)
	h.engine.Docker("rmi", "berth-webapp")
	// The official names do no harm here: the engine ends with the test.
	h.prepare(t, `docker tag "$(scripts/test/standin.sh golang)" golang:1.27`)
	h.prepare(t, `docker tag "$(scripts/test/standin.sh alpine)" alpine:3.22`)
	sh := newShell(t, h.command)
	run := func(line string) {
		t.Helper()
		if out, err := sh.run(line); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}

	// The second start has the volumes of the first, and other addresses.
	for _, start := range []string{"first start", "second start"} {
		welcome := composeUp(t, sh)
		requireCalmDemo(t, sh, welcome)
		tryPrintedCommands(t, sh, welcome)
		for _, dc := range []string{"dc1", "dc2"} {
			name := "web.service." + dc + ".consul."
			for _, agent := range []string{"127.0.0.1:9600", "127.0.0.1:9601"} {
				lookup := "berth resolve -dns-addr " + agent + " " + name + " | awk '{print $NF}'"
				sh.look(start, `curl -sf -m 2 "http://$(`+lookup+`):8080/"`, "...web of "+dc+"...")
			}
		}
		sh.look(start, "docker compose exec shell curl -sS web:8080", "web of dc1")
		sh.look(start, "curl -sI "+regexp.MustCompile(`http://\S+`).FindString(welcome), "HTTP/1.1 200 OK\n...")
		sh.look(start, "docker compose logs dc1-client-1 | grep 'Web interface'", "... container's port 8500 is published")
		run("docker rm -f hello; docker compose down; wait")
	}

	run("docker run -d --name agent --network host -v /var/run/docker.sock:/var/run/docker.sock " +
		"berth agent -server -bootstrap-expect 1 -bind 127.0.0.1 -data-dir /data")
	sh.look("the image's user on the host network",
		"berth resolve -dns-addr 127.0.0.1:53 consul.service.consul", "... A 127.0.0.1")
	sh.look("the image's user without the socket's group",
		"berth health 2>&1 || true", "unhealthy: ...permission denied...group...")
}

// composeUp leaves `docker compose up` running, and returns what the containers have printed when the demo is ready.
func composeUp(t *testing.T, sh *shell) string {
	t.Helper()
	log := filepath.Join(t.TempDir(), "up.log")
	out, err := sh.run(fmt.Sprintf(`SECONDS=0; docker compose --ansi never up >%[1]q 2>&1 &
		while kill -0 $! && ((SECONDS < 290)) && ! grep -qs 'down -v' %[1]q; do sleep 0.2; done; cat %[1]q`, log))
	testutil.NoError(t, err)
	_, attached, _ := strings.Cut(out, "Attaching to shell-1\n")
	if !strings.Contains(attached, "berth is ready") {
		t.Fatalf("want only the shell's output, saying that berth is ready:\n%s", out)
	}
	return attached
}

var warningLine = regexp.MustCompile(`.*(level=(WARN|ERROR)|Warning:).*`)

// requireCalmDemo fails if the welcome text or an agent's log has a warning, or if a problem is open besides those that
// the demo has on purpose.
func requireCalmDemo(t *testing.T, sh *shell, welcome string) {
	t.Helper()
	sh.look("the web UI's problems", `for port in 8500 8502; do curl -fsS 127.0.0.1:$port/v1/health/problems; done |
		grep -o '"Kind": *"[^"]*' | cut -d'"' -f4 | grep -v disk-full | sort`, "crash\nmisspelt-label\nservice-degraded")
	log := sh.must("the agents' logs",
		"docker compose logs $(docker compose config --services | grep -E -- '-(server|client)-')")
	for _, line := range warningLine.FindAllString(welcome+log, -1) {
		t.Errorf("the demo warns: %s", line)
	}
}

// tryPrintedCommands runs the commands of the welcome text but the last, which removes the demo. Each must work at the
// first try, as if a user had pasted them all.
func tryPrintedCommands(t *testing.T, sh *shell, welcome string) {
	t.Helper()
	var responses []string
	commands := regexp.MustCompile(`(?m)\| +(docker .*)$`).FindAllStringSubmatch(welcome, -1)
	for _, match := range commands[:len(commands)-1] {
		command := match[1]
		if strings.HasSuffix(command, "berth doctor") {
			sh.look("what is broken on purpose", command+" | grep '^[A-Z]* in dc' | sort",
				"CRITICAL ... mailer-1 crashed ...\nWARNING ... news-1 has a misspelt label\nWARNING ... shop is degraded")
			continue
		}
		out, err := sh.run(command)
		if err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		if strings.Contains(command, "curl") {
			responses = append(responses, strings.TrimSpace(out))
		}
	}
	hello, err := sh.run("docker inspect -f '{{.Config.Hostname}}' hello")
	testutil.NoError(t, err)
	testutil.Equal(t, responses, []string{"web of dc1", strings.TrimSpace(hello), "web of dc2"})
}

// What breaks or warns with Compose v2 is in no stack.
func TestCompose_FilesSuitComposeV2(t *testing.T) {
	files, err := filepath.Glob(root + "/compose/*/*compose.y*ml")
	testutil.NoError(t, err)
	v1Name := regexp.MustCompile(`[a-z-]+_[a-z0-9-]+_[0-9]+\b`)
	for _, file := range append(files, root+"/compose.yaml") {
		text, err := os.ReadFile(file)
		testutil.NoError(t, err)
		var project struct {
			Version  string
			Services map[string]struct {
				Image     string
				Build     any
				Attach    *bool
				DependsOn any `yaml:"depends_on"`
			}
		}
		testutil.NoError(t, yaml.Unmarshal(text, &project))
		if project.Version != "" {
			t.Errorf("%s has the obsolete key version", file)
		}
		if name := v1Name.Find(text); name != nil {
			t.Errorf("%s has %s, a container name of Compose v1", file, name)
		}
		builders := map[string]string{}
		for name, s := range project.Services {
			if s.Attach != nil && s.DependsOn == nil {
				t.Errorf("%s: %s may stop after the attached containers, and Compose 2.26 then panics", file, name)
			}
			if s.Build == nil {
				continue
			}
			if other, ok := builders[s.Image]; ok {
				t.Errorf("%s: %s and %s race to build %s", file, name, other, s.Image)
			}
			builders[s.Image] = name
		}
	}
}
