//go:build !portable

package sockets

import (
	"context"
	"errors"
	"os"
	"syscall"

	"berth/internal/signal"
)

// Routes makes Changes report changes of IPv4 routes too.
const Routes = syscall.RTNLGRP_IPV4_ROUTE

// Changes returns a channel that gets a value after an interface or an address of this host has changed, until ctx ends. It is nil
// where the kernel does not report changes. moreGroups are further kinds of change, such as Routes.
func Changes(ctx context.Context, moreGroups ...int) <-chan struct{} {
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_RAW|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, syscall.NETLINK_ROUTE)
	if err != nil {
		return nil
	}
	groups := uint32(1<<(syscall.RTNLGRP_LINK-1) | 1<<(syscall.RTNLGRP_IPV4_IFADDR-1) | 1<<(syscall.RTNLGRP_IPV6_IFADDR-1))
	for _, group := range moreGroups {
		groups |= 1 << (group - 1)
	}
	if err := syscall.Bind(fd, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK, Groups: groups}); err != nil {
		syscall.Close(fd)
		return nil
	}
	f := os.NewFile(uintptr(fd), "netlink") // reads wait without a thread
	changed := make(chan struct{}, 1)
	context.AfterFunc(ctx, func() { f.Close() })
	go func() {
		buf := make([]byte, 4096)
		for {
			if _, err := f.Read(buf); err != nil && !errors.Is(err, syscall.ENOBUFS) { // ENOBUFS: more changes than the kernel keeps
				return
			}
			signal.Wake(changed)
		}
	}()
	return changed
}
