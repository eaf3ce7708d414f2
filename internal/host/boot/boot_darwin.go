package boot

import "golang.org/x/sys/unix"

// On macOS this clock goes on during sleep, unlike CLOCK_UPTIME_RAW.
const uptimeClock = unix.CLOCK_MONOTONIC_RAW

func kernelID() string {
	id, _ := unix.Sysctl("kern.bootsessionuuid")
	return id
}
