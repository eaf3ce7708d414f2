//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/dockertest"
	"berth/internal/testutil"
)

// rootlessEngine is dockerd in RootlessKit's user and network namespaces, as dockerd-rootless.sh starts it. The user is
// root, so that the test needs no account, and no change to the machine's /etc/subuid.
type rootlessEngine struct {
	labelHost
	host, cli string
}

func startRootless(t *testing.T, h labelHost) rootlessEngine {
	t.Helper()
	if _, err := os.Stat("/dev/net/tun"); err != nil || exec.Command("unshare", "-U", "true").Run() != nil {
		t.Skip("a rootless engine needs user namespaces and /dev/net/tun")
	}
	bin := dockertest.BinDir(t)
	root, env := debRoot(t, "rootless", "rootlesskit", "slirp4netns", "uidmap")
	dir, err := os.MkdirTemp("", "berth-rootless-") // t.TempDir is too long for containerd's sockets
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	writeFile(t, filepath.Join(dir, "ids"), "root:200000:65536\n")
	writeFile(t, filepath.Join(dir, "daemon.json"), "{}")
	env = append(env, "PATH="+bin+":"+root+"/usr/bin:"+os.Getenv("PATH"), "HOME="+dir, "XDG_RUNTIME_DIR="+dir)
	e := rootlessEngine{h, "unix://" + dir + "/docker.sock", filepath.Join(bin, "docker")}
	startProcess(t, env, "nsenter", h.enter("unshare", "-m", "sh", "-ec", `cd "$0"
		mount --bind ids /etc/subuid; mount --bind ids /etc/subgid; mount -t tmpfs tmpfs /run
		exec rootlesskit --state-dir "$0/state" --net slirp4netns --disable-host-loopback --port-driver builtin \
			--copy-up /etc --copy-up /run --propagation rslave \
			dockerd --config-file daemon.json --data-root "$0/data" -H "$1"`, dir, e.host)...)
	h.until(t, func() error { _, err := e.try("version"); return err })
	t.Cleanup(func() {
		ids, _ := e.try("ps -aq")
		_, _ = e.try("rm -f " + ids)
	})
	rootFS, err := dockertest.RootFS()
	testutil.NoError(t, err)
	image := writeFile(t, filepath.Join(dir, "image.tar"), string(rootFS))
	e.docker(t, "import "+image+" "+dockertest.Image)
	return e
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

func TestRootless(t *testing.T) {
	t.Parallel()
	e := startRootless(t, newLabelHost(t))
	e.docker(t, "network create --subnet 10.80.0.0/24 --ip-range 10.80.0.128/25 --gateway 10.80.0.1 stack")
	refused := map[string]string{
		"internal": "-l SERVICE_ADDRESS_MODE=internal -l SERVICE_CHECK_TCP=true -l SERVICE_CHECK_INTERVAL=1s " +
			"-l SERVICE_CHECK_INITIAL_STATUS=passing --ip 10.80.0.5",
		"auto":  "-l SERVICE_ADDRESS_MODE=auto",
		"by-ip": "-l SERVICE_IP=network:stack",
	}
	serve := func(name, options string) {
		e.docker(t, "run -d --network stack --name "+name+" -l SERVICE_8080_NAME="+name+" "+options+" "+
			dockertest.Image+" /webapp -name "+name+" 8080")
	}
	serve("published", "-p 7000:8080 -l SERVICE_ADDRESS_MODE=auto --ip 10.80.0.4")
	for name, options := range refused {
		serve(name, options)
	}
	t.Run("agent on the host", func(t *testing.T) {
		e.startAgent(t, e.host, "10.77.0.1")
		e.other().wantArrival(t, e.firstAddress(t, "127.0.0.1", "published"), "published")
		for name := range refused {
			t.Run(name, func(t *testing.T) {
				e.wantNoneThatFails(t, "127.0.0.1", name)
				e.wantOutput(t, "explain "+name, "the engine is rootless")
			})
		}
	})
	t.Run("agent in the network", func(t *testing.T) {
		e.docker(t, "run -d --network stack --ip 10.80.0.53 -p 8500:8500 "+berthContainer(t, e.host)+
			" agent -dev -client 0.0.0.0 -bind 10.80.0.53 -dns-port 53")
		e.wantInstances(t, "127.0.0.1", "internal", "10.80.0.5:8080 passing")
		for name := range refused {
			e.docker(t, "run --rm --network stack --dns 10.80.0.53 "+dockertest.Image+
				" /webapp -check http://"+name+".service.consul:8080/")
		}
	})
}
