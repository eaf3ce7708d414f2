// Package sdnotify reports the state of the process to systemd, for units of Type=notify and
// Type=notify-reload. See sd_notify(3).
package sdnotify

import (
	"context"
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

// Claim moves the socket from the environment into a context. Child processes, such as script
// checks, must not inherit it: they would speak for the unit.
func Claim(ctx context.Context) context.Context {
	socket := Socket(os.Getenv(variable))
	_ = os.Unsetenv(variable) // the name is valid
	return context.WithValue(ctx, contextKey{}, socket)
}

// FromContext returns the socket that Claim has found, if any.
func FromContext(ctx context.Context) Socket {
	socket, _ := ctx.Value(contextKey{}).(Socket)
	return socket
}

// Ready reports that the start, or a reload, has ended.
func (s Socket) Ready() error { return s.send("READY=1") }

// Stopping reports that the shutdown has begun.
func (s Socket) Stopping() error { return s.send("STOPPING=1") }

// Reloading reports that a reload has begun. Ready must follow, also if the reload fails.
func (s Socket) Reloading() error {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return err
	}
	return s.send(fmt.Sprint("RELOADING=1\nMONOTONIC_USEC=", now.Nano()/1000))
}

func (s Socket) send(state string) error {
	if s == "" {
		return nil
	}
	conn, err := net.Dial("unixgram", string(s))
	if err != nil {
		return fmt.Errorf("%s: %w", variable, err)
	}
	defer conn.Close()
	_ = conn.SetWriteDeadline(time.Now().Add(sendTimeout))
	if _, err := conn.Write([]byte(state)); err != nil {
		return fmt.Errorf("%s: %w", variable, err)
	}
	return nil
}
