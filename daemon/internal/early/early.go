// Package early holds the signals that an agent gets before it can act on them.
//
// Go drops a SIGUSR2 that nobody has asked for, and systemd then waits in vain for the agent to stop. Initializing all
// packages takes tens of milliseconds, so main would ask too late. This package imports so little that it is among the first.
package early

import (
	"os"
	"os/signal"
	"syscall"
)

var held = make(chan chan os.Signal, 1)

func init() {
	if len(os.Args) > 1 && os.Args[1] == "agent" { // SIGHUP must still end the other commands
		held <- Signals()
	}
}

// Signals returns a channel for SIGHUP, SIGUSR1 and SIGUSR2. The first caller also gets those that have come already.
func Signals() chan os.Signal {
	select {
	case c := <-held:
		return c
	default:
		c := make(chan os.Signal, 16)
		signal.Notify(c, syscall.SIGUSR2, syscall.SIGHUP, syscall.SIGUSR1)
		return c
	}
}
