//go:build linux

package withdrawal_test

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"berth"
	"berth/daemon/internal/withdrawal"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

// agent has one instance, and passes on the checks that it gets.
type agent chan berth.CheckDefinition

func (agent) Services() []*berth.ServiceInstance { return []*berth.ServiceInstance{{Name: "web"}} }
func (agent) Checks() []*berth.Check             { return nil }

func (a agent) ReplaceChecks(_ string, defs []berth.CheckDefinition) error {
	a <- defs[0]
	return nil
}

// The cases run one after the other, because a signal reaches the whole process.
func TestHoldShutdown(t *testing.T) {
	path, checks := filepath.Join(t.TempDir(), withdrawal.HoldFile), make(agent, 1)
	held := func() error { _, err := os.Stat(path); return err }
	released := func() error {
		if !errors.Is(held(), fs.ErrNotExist) {
			return errors.New("the shutdown is still held")
		}
		return nil
	}
	hold := func(drain time.Duration) (stop func()) {
		h := withdrawal.Host{Log: slog.New(slog.DiscardHandler), Agent: checks, DrainTime: drain}
		stop = signal.Start(t.Context(), func(ctx context.Context) { h.HoldShutdown(ctx, path) })
		t.Cleanup(stop)
		testutil.Eventually(t, time.Minute, time.Millisecond, held)
		return stop
	}
	shutDown := func() {
		testutil.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGPWR))
		testutil.Equal(t, (<-checks).Status, berth.StatusCritical)
	}

	t.Log("the agent only stops")
	hold(time.Hour)()
	testutil.NoError(t, released())
	testutil.Equal(t, len(checks), 0)

	t.Log("it stops during the drain")
	stop := hold(time.Hour)
	shutDown()
	testutil.NoError(t, held())
	stop()
	testutil.NoError(t, released())

	t.Log("there is no drain time")
	hold(0)
	shutDown()
	testutil.Eventually(t, time.Minute, time.Millisecond, released)
}
