//go:build linux

package main

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// maxWindow is the most queries in flight on a UDP socket.
const maxWindow = 16

// datagrams are moved with one system call, on a connected socket that does not block.
type datagrams struct {
	bufs    [maxWindow][512]byte
	vectors [maxWindow]unix.Iovec
	headers [maxWindow]struct {
		unix.Msghdr
		length uint32
	}
	queued int
}

func (d *datagrams) prepare(i, length int) {
	d.vectors[i].Base = &d.bufs[i][0]
	d.vectors[i].SetLen(length)
	d.headers[i].Iov = &d.vectors[i]
	d.headers[i].SetIovlen(1)
}

func (d *datagrams) queue(packet []byte) {
	d.prepare(d.queued, copy(d.bufs[d.queued][:], packet))
	d.queued++
}

// flush sends the queue. What the kernel does not take is lost.
func (d *datagrams) flush(fd int) error {
	if d.queued == 0 {
		return nil
	}
	_, err := d.call(unix.SYS_SENDMMSG, fd, d.queued)
	d.queued = 0
	return err
}

// receive hands over what has arrived, and returns how many that were. The queue must be empty.
func (d *datagrams) receive(fd int, got func([]byte)) (int, error) {
	for i := range maxWindow {
		d.prepare(i, len(d.bufs[i]))
	}
	n, err := d.call(unix.SYS_RECVMMSG, fd, maxWindow)
	for i := range n {
		got(d.bufs[i][:d.headers[i].length])
	}
	return n, err
}

func (d *datagrams) call(trap uintptr, fd, count int) (int, error) {
	n, _, errno := unix.RawSyscall6(trap, uintptr(fd), uintptr(unsafe.Pointer(&d.headers)), uintptr(count), 0, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
