// Package proctree runs a command until a deadline, and then ends it together with its descendants.
//
// The command's parent is a supervisor, which is this program in a second process. So the deadline also holds while the
// caller is stopped, and the command ends when the caller is killed.
//
// The command stays in the caller's process group. In a group of its own it could not read the terminal, and would outlive
// a signal to the caller's group.
package proctree

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"berth/internal/host/boot"
	"berth/internal/host/platform"

	"golang.org/x/sys/unix"
)

// Grace is how long the processes have between SIGTERM and SIGKILL.
const Grace = 5 * time.Second

// ErrDeadline says that the command was ended, or not started, because of its deadline.
var ErrDeadline = errors.New("the deadline has passed")

// Command is a program and its environment.
type Command struct {
	Argv, Env      []string
	Stdin          io.Reader
	Stdout, Stderr io.Writer
}

// Process is a command that was started.
type Process struct {
	supervisor *exec.Cmd
	// socket takes deadlines to the supervisor, and their end asks it to end the command. It brings back why the command
	// has failed.
	socket *os.File
}

// Start starts a command. The program must call SuperviseIfAsked.
func Start(c Command, deadline time.Time) (*Process, error) {
	ends, err := socketPair()
	if err != nil {
		return nil, fmt.Errorf("connect to the command's supervisor: %w", err)
	}
	defer func() { _ = unix.Close(ends[1]) }()
	p := &Process{socket: os.NewFile(uintptr(ends[0]), "supervisor"), supervisor: &exec.Cmd{
		Path: ownProgram(), Args: append([]string{"berth", superviseFlag, strconv.Itoa(ends[1])}, c.Argv...),
		Env: c.Env, Stdin: c.Stdin, Stdout: c.Stdout, Stderr: c.Stderr, WaitDelay: Grace,
	}}
	p.Extend(deadline)
	// ExtraFiles would replace a descriptor 3 that the caller's shell has opened for the command.
	if _, err = unix.FcntlInt(uintptr(ends[1]), unix.F_SETFD, 0); err == nil {
		err = p.supervisor.Start()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the command's supervisor: %w", err), p.socket.Close())
	}
	return p, nil
}

// socketPair holds off forks until both ends are close-on-exec, because macOS has no SOCK_CLOEXEC.
func socketPair() (ends [2]int, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if ends, err = unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0); err == nil {
		unix.CloseOnExec(ends[0])
		unix.CloseOnExec(ends[1])
	}
	return ends, err
}

// ownProgram prefers the link that still leads to this version after an upgrade has replaced the file.
func ownProgram() string {
	const link = "/proc/self/exe"
	if _, err := os.Stat(link); err != nil || !platform.Linux {
		if path, err := os.Executable(); err == nil {
			return path
		}
		if path, err := exec.LookPath(os.Args[0]); err == nil {
			return path
		}
	}
	return link
}

// Extend sets a later deadline. It has no effect once the former one has passed.
func (p *Process) Extend(deadline time.Time) {
	at := boot.Uptime() + time.Until(deadline) // in this order, a pause between the two makes it earlier
	p.control(func(fd int) error {
		return unix.Send(fd, binary.NativeEndian.AppendUint64(nil, uint64(at)), unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
	})
}

// control ignores failures: either the supervisor has ended, or it goes by the deadline that it has.
func (p *Process) control(f func(fd int) error) {
	if raw, err := p.socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = f(int(fd)) })
	}
}

// Wait returns when the command has ended. It ends the command when ctx ends.
func (p *Process) Wait(ctx context.Context) error {
	defer func() { _ = p.socket.Close() }()
	defer context.AfterFunc(ctx, func() { p.control(func(fd int) error { return unix.Shutdown(fd, unix.SHUT_WR) }) })()
	err := p.supervisor.Wait()
	switch p.supervisor.ProcessState.ExitCode() {
	case exitDeadline:
		return ErrDeadline
	case exitFailed:
		reason := make([]byte, maxReason)
		if n, _ := p.socket.Read(reason); n > 0 {
			return errors.New(string(reason[:n]))
		}
	}
	return err
}
