//go:build !linux || portable

package telemetryapi

import (
	"runtime"

	"berth/internal/host/boot"

	"golang.org/x/sys/unix"
)

// collectMemory leaves Memory null, because macOS reports the available memory only through Mach calls, which need cgo.
func collectMemory(*hostInfo) error { return nil }

func collectCPU(h *hostInfo) error {
	for n := range runtime.NumCPU() {
		h.CPU = append(h.CPU, hostCPU{CPU: n, Cores: 1})
	}
	return nil
}

func collectKernel(sys *hostSystem) error {
	var names unix.Utsname
	err := unix.Uname(&names)
	sys.KernelVersion, sys.Uptime = unix.ByteSliceToString(names.Release[:]), uint64(boot.Uptime().Seconds())
	return err
}
