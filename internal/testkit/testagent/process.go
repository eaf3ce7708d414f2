package testagent

import (
	"cmp"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// Process is a program that can be started again after it has exited.
type Process struct {
	T          testing.TB
	Args, Env  []string       // for Start; Args begins with the program
	StopSignal syscall.Signal // sent when the test ends
	StopLimit  time.Duration  // after which Stop takes the program to hang
	Log        Buffer         // of all runs
	Cmd        *exec.Cmd      // of the latest run
	Done       chan struct{}  // closed when that has exited
}

// NewProcess prepares a program that stops with the test. A race report in its log fails the test.
func NewProcess(t testing.TB, env []string, argv ...string) *Process {
	p := &Process{T: t, Args: argv, Env: env, StopSignal: syscall.SIGTERM, StopLimit: time.Minute}
	t.Cleanup(func() {
		p.Stop(p.StopSignal)
		log := p.Log.String()
		if _, report, found := strings.Cut(log, "WARNING: DATA RACE"); found {
			t.Errorf("data race in %s:%s", p.Cmd, report)
		} else if t.Failed() && log != "" {
			testutil.AttachLog(t, p.Cmd.String(), log)
		}
	})
	return p
}

// Start runs Args with Env.
func (p *Process) Start() {
	p.T.Helper()
	testutil.NoError(p.T, p.StartCommand(exec.Command(p.Args[0], p.Args[1:]...)))
}

// StartCommand runs cmd instead of Args. It gets Env and Log unless it has an environment or an output.
func (p *Process) StartCommand(cmd *exec.Cmd) error {
	if cmd.Env == nil {
		cmd.Env = p.Env
	}
	if cmd.Stdout == nil {
		cmd.Stdout, cmd.Stderr = &p.Log, &p.Log
	}
	cmd.WaitDelay = cmp.Or(cmd.WaitDelay, 20*time.Second) // its children may hold the pipe open
	if err := cmd.Start(); err != nil {
		return err
	}
	done := make(chan struct{})
	p.Cmd, p.Done = cmd, done
	go func() {
		_ = cmd.Wait() // the status is in ProcessState
		close(done)
	}()
	return nil
}

// Await polls ready until it returns nil. The test ends at once if the program exits.
func (p *Process) Await(ready func() error) {
	p.T.Helper()
	testutil.Eventually(p.T, time.Minute, 5*time.Millisecond, func() error {
		select {
		case <-p.Done:
			p.T.Fatalf("%s has ended: %v", p.Cmd, p.Cmd.ProcessState)
		default:
		}
		return ready()
	})
}

// Stop sends a signal that ends the program, and returns its exit code, or -1 if it has none.
func (p *Process) Stop(signal syscall.Signal) int {
	if p.Cmd == nil {
		return -1
	}
	_ = p.Cmd.Process.Signal(signal) // it may have exited
	select {
	case <-p.Done:
	case <-time.After(p.StopLimit):
		p.T.Errorf("%s still runs %v after the signal %q", p.Cmd, p.StopLimit, signal)
		_ = p.Cmd.Process.Kill()
		<-p.Done
	}
	return p.Cmd.ProcessState.ExitCode()
}

// Buffer is a log that can be read while it is written.
type Buffer struct {
	mu   sync.Mutex // guards text
	text strings.Builder
}

func (b *Buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *Buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}
