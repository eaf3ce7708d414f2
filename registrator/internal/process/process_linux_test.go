//go:build !portable

package process

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestExitIsSeenAtOnce(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "sleep", "600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it is killed
	if f := Open(cmd.Process.Pid, "another container's"); f != nil {
		t.Fatal("a process that is not the container's is watched")
	}
	var files []*os.File
	ended := make(chan bool, 2)
	for range 2 {
		f := Open(cmd.Process.Pid, "")
		if f == nil {
			t.Skip("this kernel has no pidfd")
		}
		files = append(files, f)
		go func() { ended <- Wait(f) }()
	}
	testutil.NoError(t, files[0].Close())
	if <-ended {
		t.Error("a closed watch says that the process ended")
	}
	select {
	case <-ended:
		t.Fatal("the end is reported before the process ended")
	case <-time.After(20 * time.Millisecond):
	}
	testutil.NoError(t, cmd.Process.Kill())
	select {
	case ok := <-ended:
		if !ok {
			t.Error("the end is reported as a closed watch")
		}
	case <-time.After(5 * time.Second):
		t.Error("the end is not seen")
	}
	testutil.NoError(t, files[1].Close())
	if !HasEnded(cmd.Process.Pid, "") || HasEnded(os.Getpid(), "") {
		t.Error("a process that nobody has reaped is not told from one that runs")
	}
	if f := Open(-1, ""); f != nil {
		t.Error("no process is watched")
	}
}
