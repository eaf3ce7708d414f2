//go:build e2e

package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"berth/internal/testkit/testutil"

	"gopkg.in/yaml.v3"
)

// `docker compose up` at the root, on an engine that has only a golang image.
func TestCompose_UpIsTheDemo(t *testing.T) {
	requireBinary(t)
	config := filepath.Join(t.TempDir(), "daemon.json")
	containerdStore := []byte(`{"features": {"containerd-snapshotter": true}}`)
	testutil.NoError(t, os.WriteFile(config, containerdStore, 0o600))
	h := newDockerHost(t, "--config-file", config)
	h.engine.Docker("rmi", "berth-webapp")
	// The official name does no harm here: the engine ends with the test.
	h.prepare(t, `docker tag "$(scripts/test/standin.sh golang)" golang:1.26`)
	sh := newShell(t, h.command)
	run := func(line string) {
		t.Helper()
		if out, err := sh.run(line); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}

	// The second start has the volumes of the first, and other addresses.
	for _, start := range []string{"first start", "second start"} {
		run("docker compose up -d")
		for _, dc := range []string{"dc1", "dc2"} {
			name := "web.service." + dc + ".consul."
			for _, agent := range []string{"127.0.0.1:9600", "127.0.0.1:9601"} {
				lookup := "berth resolve -dns-addr " + agent + " " + name + " | awk '{print $NF}'"
				sh.look(start, `curl -sf -m 2 "http://$(`+lookup+`):8080/"`, "...web of "+dc+"...")
			}
		}
		const ordinary = "berth resolve -dns-addr 127.0.0.1:9600 web.service.consul | awk '{print $NF}'"
		for _, step := range [][2]string{{"stop", "dc2"}, {"start", "dc1"}} {
			run("docker compose " + step[0] + " dc1-web")
			sh.look(start, `curl -sf -m 2 "http://$(`+ordinary+`):8080/"`, "...web of "+step[1]+"...")
		}
		run("docker compose down")
	}

	run("docker run -d --name agent --network host -v /var/run/docker.sock:/var/run/docker.sock " +
		"berth agent -server -bootstrap-expect 1 -bind 127.0.0.1 -data-dir /data")
	sh.look("the image's user on the host network",
		"berth resolve -dns-addr 127.0.0.1:53 consul.service.consul", "... A 127.0.0.1")
	sh.look("the image's user without the socket's group",
		"berth health 2>&1 || true", "unhealthy: ...permission denied...group...")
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
				Image string
				Build any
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
