// Package boot tells a boot of the host from a restart of the agent.
package boot

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// ID identifies one boot. A part that is not known is empty.
type ID struct {
	Kernel string `json:"kernel,omitempty"`
	// Systemd also changes when the kernel goes on: in a system container, and at a soft reboot.
	Systemd string `json:"systemd,omitempty"`
}

// Current returns the ID of this boot.
func Current() ID {
	// This unit starts early in each boot, and refuses a restart.
	unit, _ := os.Readlink("/run/systemd/units/invocation:systemd-tmpfiles-setup.service")
	return ID{kernelID(), unit}
}

// Differs reports whether the two are known to be of different boots.
func (id ID) Differs(other ID) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(id.Kernel, other.Kernel) || differ(id.Systemd, other.Systemd)
}

// Uptime reads a monotonic clock that all processes share. Unlike Go's, it also counts while the host is suspended.
func Uptime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(uptimeClock, &now) // every kernel that runs Go has it
	return time.Duration(now.Nano())
}
