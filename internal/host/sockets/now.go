package sockets

import "syscall"

// ReadNow reads from a non-blocking socket into b, which is not empty. Without data, the error is EAGAIN.
func ReadNow(fd uintptr, b []byte) (int, error) {
	for {
		if n, err := sysRead(int(fd), b); err != syscall.EINTR {
			return max(n, 0), err
		}
	}
}

// WriteNow writes as much of b, which is not empty, as a non-blocking socket takes. Without room, the error is EAGAIN.
func WriteNow(fd uintptr, b []byte) (int, error) {
	for {
		if n, err := sysWrite(int(fd), b); err != syscall.EINTR {
			return max(n, 0), err
		}
	}
}
