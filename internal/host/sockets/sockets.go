// Package sockets binds listening sockets and knows who listens where. Its errors name the address and, if the system tells,
// the process that holds the port.
package sockets

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"syscall"
)

// ListenTCP binds ip:port. what names the purpose in errors.
func ListenTCP(what, ip string, port int) (net.Listener, error) {
	addr := net.JoinHostPort(ip, strconv.Itoa(port))
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, Explain(err, what, "tcp", ip, port)
	}
	return l, nil
}

// Explain adds to an error of binding ip:port what could not be bound, why, and who holds the port. network is tcp or udp.
func Explain(err error, what, network, ip string, port int) error {
	addr := net.JoinHostPort(ip, strconv.Itoa(port))
	switch {
	case isErrno(err, syscall.EADDRINUSE):
		if who := Holder(network, ip, port); who != "" {
			return fmt.Errorf("listen for %s on %s/%s: port is in use by %s: %w", what, addr, network, who, err)
		}
		return fmt.Errorf("listen for %s on %s/%s: port is in use by another process: %w", what, addr, network, err)
	case isErrno(err, syscall.EACCES):
		return fmt.Errorf("listen for %s on %s/%s: not allowed: %s: %w", what, addr, network, LowPortRemedy, err)
	case isErrno(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("listen for %s on %s/%s: this host does not have that address: %w", what, addr, network, err)
	}
	return fmt.Errorf("listen for %s on %s/%s: %w", what, addr, network, err)
}

// isErrno also recognises an errno that a library has made part of a text.
func isErrno(err error, no syscall.Errno) bool {
	return errors.Is(err, no) || (err != nil && strings.Contains(err.Error(), no.Error()))
}
