//go:build e2e

package e2e

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// The build for macOS has no `berth init`, so its agent takes the token itself, without root.
func TestInit_APortableAgentJoinsByAVariable(t *testing.T) {
	program := filepath.Join(t.TempDir(), "berth")
	if out, err := exec.Command("go", "build", "-tags", "portable", "-o", program, "berth/cmd/berth").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Parallel()
	hosts := initHosts(t, 2)
	a, laptop := hosts[0], hosts[1]
	a.installPackage("a")
	a.initCluster("")
	a.sh("berth services register -name web -port 80")
	token := anyJoinToken.FindString(a.sh("berth join-token create -client"))

	laptop.sh("install -d -o 65534 /run/home; install " + program + " /run/home; mount -t tmpfs none /proc")
	const user = "setpriv --reuid 65534 --regid 65534 --clear-groups env HOME=/run/home "
	const agent = " /run/home/berth agent -node laptop -data-dir /run/home/.berth"
	first := laptop.start("sh", "-c", "exec "+user+"BERTH_JOIN_TOKEN="+token+agent)
	laptop.await(user+"/run/home/berth resolve web.service.consul", `10\.9\.0\.1`)
	first.stop()
	laptop.start("sh", "-c", "exec "+user+agent)
	laptop.await(user+"HOME=/ /run/home/berth members || true", "set BERTH_DATA_DIR")
	laptop.await(user+"/run/home/berth services register -name draft -port 3000", "draft")
	a.await("berth resolve draft.service.consul", `10\.9\.0\.2`)
}
