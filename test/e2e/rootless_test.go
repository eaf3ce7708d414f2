//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// rootlessEngine is an engine in user and network namespaces of its own, with Docker's command line. Root starts it,
// so that the test needs no account, and no change to the machine's /etc/subuid.
type rootlessEngine struct {
	labelHost
	dir, host, cli string
}

func newRootless(t *testing.T) rootlessEngine {
	t.Helper()
	h := newLabelHost(t)
	if _, err := os.Stat("/dev/net/tun"); err != nil || exec.Command("unshare", "-U", "true").Run() != nil {
		t.Skip("a rootless engine needs user namespaces and /dev/net/tun")
	}
	dir, err := os.MkdirTemp("", "berth-rootless-") // t.TempDir is too long for the engines' sockets
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return rootlessEngine{h, dir, "unix://" + dir + "/api.sock", filepath.Join(dockertest.BinDir(t), "docker")}
}

// start runs a script in the engine's directory, with the engine's address as $1, and imports the image.
func (e rootlessEngine) start(t *testing.T, script string, env ...string) {
	t.Helper()
	tools, withLibs := debRoot(t, "rootless", "rootlesskit", "slirp4netns", "uidmap")
	env = slices.Concat(withLibs, env, []string{"HOME=" + e.dir, "XDG_RUNTIME_DIR=" + e.dir,
		"PATH=" + filepath.Dir(e.cli) + ":" + tools + "/usr/bin:" + os.Getenv("PATH")})
	// In a PID namespace, all helpers of the engine end with it.
	p := startProcess(t, env, "nsenter", e.enter("unshare", "-mp", "--kill-child", "--mount-proc", "sh", "-ec",
		`cd "$0"; mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /dev/shm; `+script, e.dir, e.host)...)
	t.Cleanup(func() {
		ids, _ := e.try("ps -aq")
		_, _ = e.try("rm -f " + ids)
		p.kill()
	})
	e.until(t, func() error { _, err := e.try("version"); return err })
	rootFS, err := dockertest.RootFS()
	testutil.NoError(t, err)
	e.docker(t, "import "+writeFile(t, filepath.Join(e.dir, "image.tar"), string(rootFS))+" "+dockertest.Image)
	e.docker(t, "network create --subnet 10.80.0.0/24 stack")
}

// serve starts a container that responds with its name on port 8080, and registers that name.
func (e rootlessEngine) serve(t *testing.T, name, options string) {
	t.Helper()
	e.docker(t, "run -d --name "+name+" -l SERVICE_8080_NAME="+name+" "+options+" "+dockertest.Image+
		" /webapp -name "+name+" 8080")
}

func (e rootlessEngine) try(args string) (string, error) {
	out, err := exec.Command(e.cli, append([]string{"-H", e.host}, strings.Fields(args)...)...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("docker %s: %w\n%s", args, err, out)
	}
	return string(out), err
}

func (e rootlessEngine) docker(t *testing.T, args string) {
	t.Helper()
	_, err := e.try(args)
	testutil.NoError(t, err)
}

// unreachable has the options of containers that ask for their own address.
var unreachable = map[string]string{
	"internal": "-l SERVICE_ADDRESS_MODE=internal",
	"auto":     "-l SERVICE_ADDRESS_MODE=auto",
	"by-ip":    "-l SERVICE_IP=network:stack",
}

// agentOnHost finds the published port registered, and the containers' own addresses refused.
func (e rootlessEngine) agentOnHost(t *testing.T) {
	e.serve(t, "published", "--network stack -p 7000:8080 -l SERVICE_ADDRESS_MODE=auto")
	for name, options := range unreachable {
		e.serve(t, name, "--network stack "+options)
	}
	e.startAgent(t, e.host, "10.77.0.1")
	e.other().wantArrival(t, e.firstAddress(t, "127.0.0.1", "published"), "published")
	for name := range unreachable {
		t.Run(name, func(t *testing.T) {
			e.wantNoneThatFails(t, "127.0.0.1", name)
			e.wantOutput(t, "explain "+name, "the engine is rootless")
		})
	}
}

// The engine starts as with dockerd-rootless.sh.
func TestRootless_Docker(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	e := newRootless(t)
	e.start(t, `echo root:200000:65536 >ids; mount --bind ids /etc/subuid; mount --bind ids /etc/subgid
		echo {} >daemon.json
		rootlesskit --state-dir "$0/state" --net slirp4netns --disable-host-loopback --port-driver builtin \
			--copy-up /etc --copy-up /run --propagation rslave \
			dockerd --config-file daemon.json --data-root "$0/data" -H "$1"`)
	t.Run("agent on the host", e.agentOnHost)
	t.Run("agent in the network", func(t *testing.T) {
		e.docker(t, "run -d --network stack --ip 10.80.0.53 -p 8500:8500 "+berthContainer(t, e.host)+
			" agent -dev -client 0.0.0.0 -bind 10.80.0.53 -dns-port 53")
		for name := range unreachable {
			e.firstAddress(t, "127.0.0.1", name)
			e.docker(t, "run --rm --network stack --dns 10.80.0.53 "+dockertest.Image+
				" /webapp -check http://"+name+".service.consul:8080/")
		}
	})
}

// Podman 4.3 says in another way than Docker that it is rootless, and its host networking is the host's.
func TestRootless_Podman(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	e := newRootless(t)
	root, env := debRoot(t, "podman", "podman", "conmon", "netavark")
	conf := strings.NewReplacer("ROOT", root, "/run/networks", e.dir+"/networks").Replace(podmanConf)
	// With dpkg's database in /var/lib, Podman searches it for its helpers at each request for its version.
	e.start(t, `mount -t tmpfs tmpfs /var/lib; mkdir -p .config/containers
		echo '{"default": [{"type": "insecureAcceptAnything"}]}' >.config/containers/policy.json
		LD_LIBRARY_PATH=$PODMAN_LIBS:$LD_LIBRARY_PATH unshare -U --map-user 65534 --map-group 65534 \
			`+root+`/usr/bin/podman system service -t 0 "$1"`,
		"PODMAN_LIBS="+strings.TrimPrefix(env[len(env)-1], "LD_LIBRARY_PATH="), "USER=nobody", "STORAGE_DRIVER=vfs",
		"CONTAINERS_CONF="+writeFile(t, filepath.Join(e.dir, "containers.conf"), conf))
	e.agentOnHost(t)
	e.serve(t, "on-host", "--network host")
	e.other().wantArrival(t, e.firstAddress(t, "127.0.0.1", "on-host"), "on-host")
}
