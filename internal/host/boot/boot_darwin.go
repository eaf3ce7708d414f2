package boot

import "golang.org/x/sys/unix"

// On macOS only the first of these clocks goes on during sleep.
const uptimeClock, goClock = unix.CLOCK_MONOTONIC_RAW, unix.CLOCK_UPTIME_RAW

func kernelID() string {
	id, _ := unix.Sysctl("kern.bootsessionuuid")
	return id
}
