//go:build !portable

package proctree

import (
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// tieToSupervisor prepares this thread for starting the command, and returns the attributes for that.
func tieToSupervisor() *syscall.SysProcAttr {
	// Orphans become children of this process, so that terminate finds them. An emulator may lack the option.
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
	runtime.LockOSThread() // the kernel sends Pdeathsig when the parent's thread ends
	return &syscall.SysProcAttr{Pdeathsig: unix.SIGKILL}
}
