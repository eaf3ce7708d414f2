package sockets

import (
	"math"
	"syscall"
)

// OpenFileLimit returns RLIMIT_NOFILE, which Go has raised as far as it may.
func OpenFileLimit() int {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil {
		return math.MaxInt32
	}
	return int(min(l.Cur, math.MaxInt32))
}
