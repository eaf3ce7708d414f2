//go:build !linux || portable

package sockets

import (
	"context"
	"net"
	"net/netip"
	"syscall"
)

// LowPortRemedy says how a process gets the permission to bind port 53. macOS lets any user bind that port at the
// wildcard address, but berth binds its addresses one by one.
const LowPortRemedy = "ports below 1024 need root"

// ListenConfig ignores freebind, because only Linux binds an address that the host does not have yet.
func ListenConfig(freebind bool) *net.ListenConfig { return new(net.ListenConfig) }

// Routes has no effect without netlink.
const Routes = 0

// Changes returns nil, which tells the caller to poll.
func Changes(context.Context, ...int) <-chan struct{} { return nil }

// TransientAddrs knows of none, because package net does not report the flags of an address.
func TransientAddrs() []netip.Addr { return nil }

// macOS has no stable numbers for its system calls, so the following go through its C library.

func sysRead(fd int, b []byte) (int, error)  { return syscall.Read(fd, b) }
func sysWrite(fd int, b []byte) (int, error) { return syscall.Write(fd, b) }

// CloseNow closes a socket that Go's poller does not have.
func CloseNow(fd int) { _ = syscall.Close(fd) }
