//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

const podmanConf = `[containers]
default_ulimits = []
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
conmon_path = ["ROOT/usr/bin/conmon"]
helper_binaries_dir = ["ROOT/usr/lib/podman"]
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
`

// podman is Debian's Podman, with all its state in the tmpfs mounts of a namespace.
type podman struct {
	*process // the API service
	program  string
	host     string
}

func startPodman(t *testing.T, h labelHost) *podman {
	t.Helper()
	root, env := debRoot(t, "podman", "podman", "conmon", "netavark")
	dir := t.TempDir()
	file := func(name, text string) string { return writeFile(t, filepath.Join(dir, name), text) }
	env = append(env, "STORAGE_DRIVER=vfs",
		"CONTAINERS_CONF="+file("containers.conf", strings.ReplaceAll(podmanConf, "ROOT", root)))
	socket := filepath.Join(dir, "api.sock")
	p := &podman{program: filepath.Join(root, "usr/bin/podman"), host: "unix://" + socket}
	p.process = startProcess(t, env, "nsenter", h.enter("unshare", "-m", "sh", "-ec",
		`for d in /run /var/lib /dev/shm; do mount -t tmpfs tmpfs $d; done; exec "$0" "$@"`,
		p.program, "system", "service", "-t", "0", p.host)...)
	h.until(t, func() error {
		_, err := h.exec("curl", "-fsS", "--noproxy", "*", "--unix-socket", socket, "http://p/_ping")
		return err
	})
	t.Cleanup(func() { p.do(t, "pod rm -af -t 0"); p.do(t, "rm -af -t 0") })
	rootFS, err := dockertest.RootFS()
	testutil.NoError(t, err)
	policy := file("policy.json", `{"default": [{"type": "insecureAcceptAnything"}]}`)
	p.do(t, `import -c ENTRYPOINT=["/webapp"] --signature-policy `+policy+" "+
		file("image.tar", string(rootFS))+" webapp")
	return p
}

func (p *podman) command(args string) *exec.Cmd {
	enter := []string{"-m", "-n", "-t", fmt.Sprint(p.Cmd.Process.Pid), p.program}
	cmd := exec.Command("nsenter", append(enter, strings.Fields(args)...)...)
	cmd.Env = p.Env
	return cmd
}

func (p *podman) do(t *testing.T, args string) {
	t.Helper()
	if out, err := p.command(args).CombinedOutput(); err != nil {
		t.Fatalf("podman %s: %v\n%s", args, err, out)
	}
}

func TestLabels_Podman(t *testing.T) {
	testutil.Long(t)
	h := newLabelHost(t)
	p := startPodman(t, h)
	h.startAgent(t, p.host, "10.77.0.1")

	t.Run("pod", func(t *testing.T) {
		p.do(t, "pod create --name shop -p 7000:8080 "+
			"--infra-name infra --infra-image localhost/webapp --infra-command /webapp")
		p.do(t, "run -d --pod shop --name side localhost/webapp 9999")
		h.wantService(t, "webapp", "n:side:8080 10.77.0.1:7000 passing") // nobody has labels yet
		p.do(t, "run -d --pod shop --name app -e SERVICE_NAME=shop localhost/webapp 8080")
		h.wantService(t, "shop", "n:app:8080 10.77.0.1:7000 passing")
		h.wantService(t, "webapp")
		h.wantOutput(t, "explain side", "the pod's ports belong to container app")
	})
	t.Run("stop", func(t *testing.T) {
		p.do(t, "run -d --name slow -p 7001:8080 -l SERVICE_NAME=slow localhost/webapp -drain 1h 8080")
		h.wantService(t, "slow", "n:slow:8080 10.77.0.1:7001 passing")
		h.wantReachable(t, "10.77.0.1:7001")
		stop := p.command("stop -t 600 slow")
		testutil.NoError(t, stop.Start())
		t.Cleanup(func() {
			_ = p.command("kill slow").Run() // rm -f leaves a stopping container running
			_ = stop.Process.Kill()
			_ = stop.Wait()
		})
		h.wantService(t, "slow", "n:slow:8080 10.77.0.1:7001 critical")
		p.do(t, "kill slow")
		h.wantService(t, "slow")
	})
}
