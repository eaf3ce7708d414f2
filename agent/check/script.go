package check

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"syscall"
	"time"

	"berth"

	"golang.org/x/sys/unix"
)

type scriptRunner struct {
	args      []string
	timeout   time.Duration
	outputMax int
}

// killGrace is how long Run waits after the kill for output pipes that a child process still has open.
const killGrace = 500 * time.Millisecond

// Run runs the command in a process group of its own. After the timeout the whole group is killed.
func (s *scriptRunner) Run(ctx context.Context) Result {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	out := newTail(s.outputMax)
	cmd := exec.CommandContext(ctx, s.args[0], s.args[1:]...)
	cmd.Stdout, cmd.Stderr = out, out // the same writer: os/exec writes from one goroutine
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = killGrace
	err := cmd.Run()
	var exit *exec.ExitError
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		r := critical("Timed out (%s) running check", s.timeout)
		r.Final, r.TimedOut = true, true
		if kept := out.String(); kept != "" {
			r.Output += ": " + kept
		}
		return r
	case err == nil:
		return Result{Status: berth.StatusPassing, Output: out.String()}
	case errors.As(err, &exit):
		return Result{Status: exitStatus(exit.ExitCode()), Output: withSignal(exit, out.String())}
	case errors.Is(err, exec.ErrWaitDelay): // it ended, but a child has the output open
		return Result{Status: exitStatus(cmd.ProcessState.ExitCode()), Output: out.String()}
	}
	return critical("%v", err)
}

// withSignal adds to a command's output the signal that has ended it.
func withSignal(exit *exec.ExitError, output string) string {
	name := func(s syscall.Signal) string { return fmt.Sprintf("%s (%v)", unix.SignalName(s), s) }
	status, _ := exit.Sys().(syscall.WaitStatus)
	ofChild := syscall.Signal(exit.ExitCode() - 128)
	switch {
	case status.Signaled() && output == "":
		return "Killed by signal " + name(status.Signal())
	case status.Signaled():
		return "Killed by signal " + name(status.Signal()) + ": " + output
	case output == "" && unix.SignalName(ofChild) != "":
		return fmt.Sprintf("Exit code %d, which a shell gives for signal %s", exit.ExitCode(), name(ofChild))
	}
	return output
}

// exitStatus is passing for exit code 0, warning for 1, and critical for all others.
func exitStatus(code int) string {
	switch code {
	case 0:
		return berth.StatusPassing
	case 1:
		return berth.StatusWarning
	}
	return berth.StatusCritical
}
