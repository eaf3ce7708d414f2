package early

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// TestMain plays an agent that gets its signals before it asks for them.
func TestMain(m *testing.M) {
	if len(os.Args) < 2 || os.Args[1] != "agent" {
		os.Exit(m.Run())
	}
	sent := []syscall.Signal{syscall.SIGHUP, syscall.SIGUSR1, syscall.SIGUSR2}
	for _, s := range sent {
		_ = syscall.Kill(os.Getpid(), s)
	}
	got := Signals()
	for range sent {
		<-got
	}
}

func TestSignals_IncludesThoseBeforeTheCall(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, os.Args[0], "agent").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
