//go:build !portable

package process

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Open returns a file that becomes readable when process pid ends; nil where that is not possible. The cgroup of the
// process must contain the container's id: an agent with other process IDs than the engine would watch another process.
func Open(pid int, id string) *os.File {
	if pid <= 0 {
		return nil
	}
	fd, err := unix.PidfdOpen(pid, unix.PIDFD_NONBLOCK)
	if err != nil {
		return nil
	}
	if !InCgroup(pid, id) || exited(uintptr(fd)) { // read after the file was opened: now pid cannot belong to a new process
		_ = unix.Close(fd)
		return nil
	}
	return os.NewFile(uintptr(fd), "pidfd")
}

// HasEnded reports whether a process that Open has once accepted is certainly gone.
func HasEnded(pid int, id string) bool {
	if pid <= 0 {
		return false
	}
	if fd, err := unix.PidfdOpen(pid, 0); err == nil {
		zombie := exited(uintptr(fd))
		_ = unix.Close(fd)
		if zombie {
			return true
		}
	}
	group, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return errors.Is(unix.Kill(pid, 0), unix.ESRCH) // /proc may hide it
	}
	return !bytes.Contains(group, []byte(id))
}

// Wait returns true when the process behind f has ended, false when f was closed.
func Wait(f *os.File) bool {
	conn, err := f.SyscallConn()
	if err != nil {
		return false
	}
	ended := false
	err = conn.Read(func(fd uintptr) bool { ended = exited(fd); return ended })
	return err == nil && ended
}

func exited(fd uintptr) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
	return err == nil && n > 0
}
