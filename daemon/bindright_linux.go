//go:build !portable

package daemon

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// raiseBindRight activates the right to bind ports below 1024, if the program file has that right (see internal/host/setcap)
// and the process is not root. Without the right, binding such a port fails later with a clear error.
func raiseBindRight() {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var data [2]unix.CapUserData
	if unix.Capget(&header, &data[0]) != nil {
		return
	}
	const bit = 1 << unix.CAP_NET_BIND_SERVICE
	if data[0].Permitted&bit == 0 || data[0].Effective&bit != 0 {
		return
	}
	data[0].Effective |= bit
	// Rights belong to threads, and Go may bind on any of them. This works only in programs without cgo, as berth is.
	_, _, _ = syscall.AllThreadsSyscall(unix.SYS_CAPSET, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&data[0])), 0)
}
