// Package sdnotify reports the state of the process to systemd, for units of Type=notify and
// Type=notify-reload. See sd_notify(3).
package sdnotify

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const variable = "NOTIFY_SOCKET"

// sendTimeout keeps a service manager that does not read from blocking the agent.
const sendTimeout = 2 * time.Second

// Socket is the path of the service manager's socket, or its abstract name after an @. The empty
// Socket sends nothing.
type Socket string

type contextKey struct{}

// Claim moves the socket and the FDStore from the environment into a context. Child processes, such as script
// checks, must not inherit it: they would speak for the unit.
func Claim(ctx context.Context) context.Context {
	if ctx.Value(contextKey{}) != nil { // claimed before
		return ctx
	}
	socket := Socket(os.Getenv(variable))
	_ = os.Unsetenv(variable) // the name is valid
	ctx = context.WithValue(ctx, storeKey{}, claimStore(socket))
	ctx = context.WithValue(ctx, watchdogKey{}, claimWatchdog())
	return context.WithValue(ctx, contextKey{}, socket)
}

// FromContext returns the socket that Claim has found, if any.
func FromContext(ctx context.Context) Socket {
	socket, _ := ctx.Value(contextKey{}).(Socket)
	return socket
}

// Ready reports that the start, or a reload, has ended.
func (s Socket) Ready() error { return s.send("READY=1") }

// Status sets the line that `systemctl status` shows.
func (s Socket) Status(text string) error { return s.send("STATUS=" + text) }

// Stopping reports that the shutdown has begun.
func (s Socket) Stopping() error { return s.send("STOPPING=1") }

// Extend asks systemd to wait at least this long before it ends the start or the shutdown by force.
func (s Socket) Extend(d time.Duration) error {
	return s.send(fmt.Sprint("EXTEND_TIMEOUT_USEC=", d.Microseconds()))
}

// Reloading reports that a reload has begun. Ready must follow, also if the reload fails.
func (s Socket) Reloading() error {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return err
	}
	return s.send(fmt.Sprint("RELOADING=1\nMONOTONIC_USEC=", now.Nano()/1000))
}

func (s Socket) send(state string, fds ...int) error {
	if s == "" {
		return nil
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: string(s), Net: "unixgram"})
	if err != nil {
		return fmt.Errorf("%s: %w", variable, err)
	}
	defer conn.Close()
	_ = conn.SetWriteDeadline(time.Now().Add(sendTimeout))
	if err := write(conn, state, fds); err != nil {
		return fmt.Errorf("%s: %w", variable, err)
	}
	return nil
}

// write does what WriteMsgUnix refuses to do on a connected datagram socket.
func write(conn *net.UnixConn, state string, fds []int) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var rights []byte
	if len(fds) > 0 {
		rights = unix.UnixRights(fds...)
	}
	timeout := raw.Write(func(fd uintptr) bool {
		err = unix.Sendmsg(int(fd), []byte(state), rights, nil, 0)
		return err != unix.EAGAIN
	})
	return errors.Join(timeout, err)
}
