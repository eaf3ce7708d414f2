package dockertest

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// ifKilled runs a shell script should this process die before the test's cleanups have run: by
// Ctrl-C, a timeout or kill -9. Call it before registering the cleanup that it stands in for.
// The file held, which may be nil, stays open until the script has ended.
func ifKilled(t testing.TB, held *os.File, script string, args ...string) {
	t.Helper()
	cmd := exec.Command("sh", append([]string{"-c", "read -r _ && exit\n" + script, "janitor"}, args...)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // the terminal's interrupt is not for it
	cmd.ExtraFiles = []*os.File{held}
	dismiss, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_, _ = dismiss.Write([]byte("\n"))
		_ = cmd.Wait()
	})
}

// removeEngine takes an engine's directory, its docker command, and its bridge if that is on the
// machine's own network.
const removeEngine = `
export DOCKER_HOST="unix://$1/docker.sock"
timeout 30 "$2" ps -aq | xargs -r timeout 60 "$2" rm -f
pid=$(cat "$1/pid") && kill "$pid" && timeout 30 tail --pid "$pid" -s 0.1 -f /dev/null
[ -z "$3" ] || ip link del "$3"
rm -rf "$1"`

// removeNetns takes a namespace's name. An engine in it gets time to stop its containers.
const removeNetns = `
for pid in $(ip netns pids "$1"); do
	[ "$(cat "/proc/$pid/comm")" != dockerd ] || timeout 120 tail --pid "$pid" -s 0.1 -f /dev/null
done
ip netns pids "$1" | xargs -r kill -9
ip netns del "$1"`
