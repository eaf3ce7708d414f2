package boot

import (
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

const uptimeClock, goClock = unix.CLOCK_BOOTTIME, unix.CLOCK_MONOTONIC

func kernelID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
}
