package proctree

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"berth/internal/host/boot"

	"golang.org/x/sys/unix"
)

const (
	superviseFlag = "--supervise" // followed by the socket's descriptor and the command

	exitFailed   = 3 // the reason is in the socket
	exitDeadline = 4
	maxReason    = 4096

	// clockCheck limits each sleep, because Go's timers stand still while the host is suspended.
	clockCheck = 250 * time.Millisecond
)

// SuperviseIfAsked runs the supervisor if Start has made this process, which must then exit with the status.
func SuperviseIfAsked() (status int, asked bool) {
	if len(os.Args) < 4 || os.Args[1] != superviseFlag {
		return 0, false
	}
	fd, err := strconv.Atoi(os.Args[2])
	if err != nil {
		return 0, false
	}
	unix.CloseOnExec(fd)
	caller := os.NewFile(uintptr(fd), "caller")
	switch err := supervise(readDeadlines(caller), os.Args[3:]); {
	case errors.Is(err, ErrDeadline):
		return exitDeadline, true
	case err != nil:
		_, _ = fmt.Fprintf(caller, "%.*s", maxReason, err) // the caller may have been killed
		return exitFailed, true
	}
	return 0, true
}

// readDeadlines returns values of uptime. The channel is closed when the caller wants the command to end, or is gone.
func readDeadlines(caller io.Reader) <-chan time.Duration {
	deadlines := make(chan time.Duration)
	go func() {
		defer close(deadlines)
		var at time.Duration
		for binary.Read(caller, binary.NativeEndian, &at) == nil {
			deadlines <- at
		}
	}()
	return deadlines
}

func supervise(deadlines <-chan time.Duration, argv []string) error {
	surviveSignals()
	deadline := <-deadlines
	if boot.Uptime() >= deadline {
		return ErrDeadline
	}
	c, err := startChild(argv)
	if err != nil {
		return err
	}
	for boot.Uptime() < deadline {
		select {
		case <-time.After(min(deadline-boot.Uptime(), clockCheck)):
			c.noteDescendants()
		case <-c.ended:
			if c.status.Signaled() { // as a shell by Ctrl-C, whose children may still be at work
				c.terminate(min(boot.Uptime(), deadline) + Grace)
			}
			return c.failure()
		case next, open := <-deadlines:
			if !open {
				c.terminate(min(boot.Uptime(), deadline) + Grace)
				return c.failure()
			}
			if boot.Uptime() < deadline {
				deadline = next
			}
		}
	}
	c.terminate(deadline + Grace)
	return ErrDeadline
}

// surviveSignals passes the signals that would end the supervisor on to the caller, which is what a command means by
// `kill $PPID`. Those that are ignored stay so for the command, as under nohup.
func surviveSignals() {
	caught, caller := make(chan os.Signal, 1), os.Getppid()
	for _, s := range []os.Signal{unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM} {
		if !signal.Ignored(s) {
			signal.Notify(caught, s)
		}
	}
	go func() {
		for s := range caught {
			if os.Getppid() == caller {
				_ = unix.Kill(caller, s.(syscall.Signal)) // it may just have ended
			}
		}
	}()
}

// child is the command's first process.
type child struct {
	process *os.Process
	ended   chan struct{}
	status  unix.WaitStatus    // valid when ended is closed
	known   map[processID]bool // the last result of descendants
}

func startChild(argv []string) (*child, error) {
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = tieToSupervisor()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	// Ctrl-Z and other signals to the caller's group must not reach the supervisor. This fails only for a group's leader.
	_, _ = unix.Setsid()
	c := &child{process: cmd.Process, ended: make(chan struct{})}
	go c.reap()
	return c, nil
}

// reap waits for the command, and meanwhile for its orphans, which would otherwise pile up as zombies.
func (c *child) reap() {
	defer close(c.ended)
	for {
		if pid, err := unix.Wait4(-1, &c.status, 0, nil); pid == c.process.Pid || errors.Is(err, unix.ECHILD) {
			return
		}
	}
}

// failure has the words of exec.ExitError.
func (c *child) failure() error {
	switch {
	case c.status.CoreDump():
		return fmt.Errorf("signal: %v (core dumped)", c.status.Signal())
	case c.status.Signaled():
		return fmt.Errorf("signal: %v", c.status.Signal())
	case c.status.ExitStatus() != 0:
		return fmt.Errorf("exit status %d", c.status.ExitStatus())
	}
	return nil
}
