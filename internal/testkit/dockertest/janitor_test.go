package dockertest

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestKilledTest_LeavesNothing(t *testing.T) {
	t.Parallel()
	Require(t)
	Default().binDir(t)
	if os.Getenv("BERTH_TEST_VICTIM") != "" {
		onMachine, inNetns := Start(t), StartIn(t, Netns(t))
		fmt.Print("made /sys/class/net/", onMachine.bridge, "/ifindex /run/netns/", inNetns.netns)
		for _, e := range []*Engine{onMachine, inNetns} {
			container := e.Docker("inspect", "-f", "{{.State.Pid}}", e.Docker("run", "-d", Image))
			fmt.Print(" ", e.dir)
			for _, pid := range []any{container, e.cmd.Process.Pid, e.mounts.Process.Pid} {
				fmt.Print(" /proc/", pid, "/exe") // which a zombie has not
			}
		}
		fmt.Println()
		_, _ = io.Copy(io.Discard, os.Stdin)
		return
	}
	victim := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	victim.Env = append(os.Environ(), "BERTH_TEST_VICTIM=1")
	_, err := victim.StdinPipe()
	testutil.NoError(t, err)
	out, err := victim.StdoutPipe()
	testutil.NoError(t, err)
	testutil.NoError(t, victim.Start())
	line, _ := bufio.NewReader(out).ReadString('\n')
	made, ok := strings.CutPrefix(line, "made ")
	if !ok {
		t.Fatalf("the victim says %q", line)
	}
	paths := strings.Fields(made)
	for _, path := range paths {
		_, err := os.Stat(path)
		testutil.NoError(t, err)
	}
	bridge, _ := os.ReadFile(paths[0])
	testutil.NoError(t, victim.Process.Kill())
	_ = victim.Wait()

	testutil.Eventually(t, 2*time.Minute, 100*time.Millisecond, func() error {
		// Another test may create a bridge of that name, but with another index.
		if now, _ := os.ReadFile(paths[0]); string(now) == string(bridge) {
			return fmt.Errorf("%s is left", paths[0])
		}
		for _, path := range paths[1:] {
			if _, err := os.Stat(path); err == nil {
				return fmt.Errorf("%s is left", path)
			}
		}
		return nil
	})
}
