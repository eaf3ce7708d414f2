//go:build e2e

package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

const denyPolicy = `acl {
  enabled        = true
  default_policy = "deny"
  tokens { initial_management = "secret" }
}
`

// imageProject is testdata/images.yaml, running.
type imageProject struct {
	*shell
	dir string
}

func startImageProject(t *testing.T, h *host) imageProject {
	p := imageProject{newShell(t, h.command), t.TempDir()}
	compose, err := os.ReadFile("testdata/images.yaml")
	testutil.NoError(t, err)
	for name, text := range map[string]string{
		"compose.yaml":       string(compose),
		"deny/acl.hcl":       denyPolicy,
		"unreadable/acl.hcl": denyPolicy,
		"private/dc.json":    `{"datacenter": "mounted"}`,
	} {
		path := filepath.Join(p.dir, name)
		testutil.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		testutil.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	}
	p.must("cd " + p.dir + " && chmod 700 private unreadable && export COMPOSE_PROJECT_NAME=images")
	t.Cleanup(func() {
		if t.Failed() {
			testutil.AttachLog(t, "the project", p.must("docker compose logs --tail 15"))
		}
		p.must("docker compose down -v -t 0")
	})
	p.must("docker compose up -d")
	return p
}

func (p imageProject) must(line string) string {
	p.t.Helper()
	out, err := p.run(line)
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return strings.TrimSpace(out)
}

// says waits until a command, which may fail, has a line of output that matches want.
func (p imageProject) says(line, want string) {
	p.t.Helper()
	p.look(line, line+" 2>&1 || true", "...\n"+want+"\n...")
}

func (p imageProject) exec(service, line, want string) {
	p.t.Helper()
	p.says(fmt.Sprintf("docker exec images-%s-1 %s", service, line), want)
}

func (p imageProject) state(service, field, want string) {
	p.t.Helper()
	p.says(fmt.Sprintf("docker inspect -f '{{.State.%s}}' images-%s-1", field, service), want)
}

func (p imageProject) logs(service, want string) {
	p.t.Helper()
	p.says("docker logs images-"+service+"-1", want)
}

// testImages is a part of TestStacks_RunAndSayWhatTheyShould, whose engine has the images.
func testImages(t *testing.T, h *host) {
	p := startImageProject(t, h)
	for _, service := range []string{"consul", "dev", "default"} {
		p.state(service, "Health.Status", "healthy")
	}
	p.checkRefusals()
	p.checkMountedPolicy()
	p.checkOwnHealthCheck()
	p.checkDropInAgent()
	p.checkRegistratorIsReplaced()
	p.checkDataAndSignals()
}

func (p imageProject) checkRefusals() {
	for service, status := range map[string]string{"root-owned": "1", "unreadable": "3", "no-group": "1"} {
		p.state(service, "ExitCode", status)
		p.logs(service, "...user 65532...--target dropin...")
	}
	p.exec("default", "sh -c true", "...no /bin/sh...--target dropin...")
}

func (p imageProject) checkMountedPolicy() {
	for _, service := range []string{"dev", "default"} {
		p.exec(service, "consul kv put -token secret k v", "Success...")
		p.exec(service, "consul kv put k other", "...403...")
	}
}

func (p imageProject) checkOwnHealthCheck() {
	p.exec("other-port", "/berth health", "healthy: leader is ...")
	p.exec("other-port", "/berth health -http-addr 127.0.0.1:9500", "unhealthy: ...")
	p.exec("default", "/berth health", "healthy: leader is ...")
	p.exec("beside-agent", "/berth health", "unhealthy: services cannot be registered...127.0.0.1:9...")
	p.exec("registrator", "/berth health", "healthy: Docker and the agent answer")
}

func (p imageProject) checkDropInAgent() {
	p.exec("consul", "consul members", "... alive server ... mounted ...")
	p.exec("consul", "berth resolve -dns-addr 127.0.0.1:53 consul.service.consul", "... A ...")
	p.exec("consul", "sh -c 'pidof consul && echo found'", "found")
	p.says("stat -c %u:%g data/node-id", "100:1000")
	p.must(`docker exec images-consul-1 sh -c 'sleep 0.1 & echo $! >/tmp/orphan'`)
	p.exec("consul", `sh -c 'test -e /proc/$(cat /tmp/orphan) || echo reaped'`, "reaped")
}

func (p imageProject) checkRegistratorIsReplaced() {
	const ids = `sh -c "curl -s localhost:8500/v1/catalog/service/image-test | ` +
		`jq -r '[.[].ServiceID] | join(\" \")'"`
	p.exec("consul", ids, "...:images-web-1:8080")
	p.must("docker compose rm -sf registrator web && docker compose up -d registrator")
	p.exec("consul", "curl -s localhost:8500/v1/catalog/service/image-test", "[]")
}

func (p imageProject) checkDataAndSignals() {
	p.exec("consul", "consul members", "shell ... alive client ...")
	p.must("docker kill -s HUP images-consul-1")
	p.logs("consul", "...configuration reloaded...")
	p.must("docker compose stop -t 60 shell dev default")
	p.exec("consul", "consul members", "shell ... left client ...")
	p.state("dev", "ExitCode", "0")
	p.state("default", "ExitCode", "0")

	// The other target opens the same volume.
	p.must("sed -i 's/image: berth$/image: berth-dropin/' compose.yaml && docker compose up -d default")
	p.exec("default", "consul kv get -token secret k", "v")
}
