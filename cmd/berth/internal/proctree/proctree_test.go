package proctree

import (
	"bufio"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"berth/internal/host/platform"
	"berth/internal/testkit/testutil"
)

func TestMain(m *testing.M) {
	if status, asked := SuperviseIfAsked(); asked {
		os.Exit(status)
	}
	os.Exit(m.Run())
}

// start runs a script. Its output ends when none of its processes is left.
func start(t *testing.T, script string, within time.Duration) (*Process, *bufio.Reader) {
	r, w, err := os.Pipe()
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	p, err := Start(Command{Argv: []string{"/bin/sh", "-c", script}, Stdout: w}, time.Now().Add(within))
	testutil.NoError(t, errors.Join(err, w.Close()))
	return p, bufio.NewReader(r)
}

func wantRest(t *testing.T, output io.Reader, want string) {
	t.Helper()
	rest, err := io.ReadAll(output)
	testutil.NoError(t, err)
	testutil.Equal(t, string(rest), want)
}

// withOrphan reports its start after its last fork: a process that begins after SIGTERM would make a test wait for SIGKILL.
func withOrphan() string {
	if !platform.Linux { // only Linux finds a process that is an orphan from its start
		return `sleep 30 & (sleep 30 & echo started; wait; echo survived) & wait; echo survived`
	}
	return `sleep 30 & ( (sleep 30 & echo started; wait; echo survived) & ); wait; echo survived`
}

func TestSupervisor_KillsAtTheDeadlineWithoutItsCaller(t *testing.T) {
	t.Parallel()
	p, output := start(t, `trap "" TERM; `+withOrphan(), time.Hour)
	_, err := output.ReadString('\n')
	testutil.NoError(t, err)
	p.Extend(time.Now().Add(-Grace))
	p.Extend(time.Now().Add(time.Hour)) // too late
	wantRest(t, output, "")
	testutil.Equal(t, errors.Is(p.Wait(t.Context()), ErrDeadline), true)
}

func TestSupervisor_EndsTheCommandWhenItsCallerIsGone(t *testing.T) {
	t.Parallel()
	p, output := start(t, withOrphan(), time.Hour)
	_, err := output.ReadString('\n')
	testutil.NoError(t, errors.Join(err, p.socket.Close()))
	wantRest(t, output, "")
	_ = p.Wait(t.Context())
}

func TestSupervisor_StartsNothingAfterTheDeadline(t *testing.T) {
	t.Parallel()
	p, err := Start(Command{Argv: []string{"/no/such/program"}}, time.Now())
	testutil.NoError(t, err)
	testutil.Equal(t, errors.Is(p.Wait(t.Context()), ErrDeadline), true)
}

func TestSupervisor_LeavesDaemonsUnlessTheCommandWasKilled(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ script, failure, rest string }{
		{`(sleep 0.1; echo daemon) & exit 4`, "exit status 4", "daemon\n"},
		{`(sleep 30 & kill $$; wait; echo survived) & wait`, "signal: terminated", ""},
	} {
		if c.rest == "" && !platform.Linux {
			continue // the shell ends before the supervisor has seen its children
		}
		p, output := start(t, c.script, time.Hour)
		testutil.Equal(t, p.Wait(t.Context()).Error(), c.failure)
		wantRest(t, output, c.rest)
	}
}
