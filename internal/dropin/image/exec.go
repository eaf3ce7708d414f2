package image

import (
	"os"
	"os/exec"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// Exec runs a program in place of this one. Process 1 stays as its parent and returns its exit
// status: somebody must reap the orphans of script checks and health checks.
func Exec(program string, argv []string) (status int, err error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return 0, err
	}
	if os.Getpid() == 1 {
		return supervise(path, argv)
	}
	return 0, &os.PathError{Op: "exec", Path: path, Err: syscall.Exec(path, argv, os.Environ())}
}

// supervise runs a program in a process group of its own, and passes signals on to the group, so
// that they also reach an agent below `sh -c`.
func supervise(path string, argv []string) (status int, err error) {
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM,
		syscall.SIGUSR1, syscall.SIGUSR2)
	defer signal.Stop(signals)
	exits := make(chan os.Signal, 1)
	signal.Notify(exits, syscall.SIGCHLD)
	defer signal.Stop(exits)

	_, notTerminal := unix.IoctlGetInt(0, unix.TIOCGPGRP)
	child, err := syscall.ForkExec(path, argv, &syscall.ProcAttr{
		Env:   os.Environ(),
		Files: []uintptr{0, 1, 2},
		Sys:   &syscall.SysProcAttr{Setpgid: true, Foreground: notTerminal == nil},
	})
	if err != nil {
		return 0, &os.PathError{Op: "exec", Path: path, Err: err}
	}
	stopping, ended := false, false
	for {
		select {
		case s := <-signals:
			stopping = stopping || s == syscall.SIGTERM || s == syscall.SIGINT
			_ = syscall.Kill(-child, s.(syscall.Signal))
		case <-exits:
			if s, ok := reap(child); ok {
				status, ended = s, true
			}
			// A shell dies of the stop signal at once. The agent below it needs time to leave.
			if ended && (!stopping || syscall.Kill(-child, 0) != nil) {
				return status, nil
			}
		}
	}
}

// reap collects all processes that have ended, and returns the status of child if it is one.
func reap(child int) (status int, ended bool) {
	for {
		var ws syscall.WaitStatus
		pid, _ := syscall.Wait4(-1, &ws, syscall.WNOHANG, nil)
		switch {
		case pid <= 0:
			return status, ended
		case pid == child && ws.Signaled():
			status, ended = 128+int(ws.Signal()), true
		case pid == child:
			status, ended = ws.ExitStatus(), true
		}
	}
}
