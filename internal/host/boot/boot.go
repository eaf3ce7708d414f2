// Package boot tells a boot of the host from a restart of the agent.
package boot

import (
	"bytes"
	"os"
	"strconv"
	"strings"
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
func Uptime() time.Duration { return read(uptimeClock) }

// Began is the zero of Go's monotonic clock, which all processes of a boot share.
var Began = time.Now().Add(-read(goClock))

func read(clock int32) time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(clock, &now) // every kernel that runs Go has it
	return time.Duration(now.Nano())
}

// ProcessStart returns the Uptime at which a process started. dir is its directory in /proc.
func ProcessStart(dir string) (_ time.Duration, ok bool) {
	const startField, tick = 19, 10 * time.Millisecond // see proc_pid_stat(5); fields are counted after the name
	stat, _ := os.ReadFile(dir + "/stat")              // a hidden process has no fields
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) <= startField {
		return 0, false
	}
	ticks, err := strconv.ParseInt(fields[startField], 10, 64)
	return time.Duration(ticks) * tick, err == nil && ticks > 0
}
