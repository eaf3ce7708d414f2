// Package sidecar is to an agent in a container what berth.service is to one on a host.
//
// A container ends with its first process, and so do the commands that run in it. `berth init` and `berth recover` have to
// outlast a restart of the agent, and are needed most when it cannot start. So the first process is a supervisor, which
// speaks systemd's protocol to the agent, and takes those commands' requests at a socket.
package sidecar

import (
	"io/fs"
	"net"
	"os"
	"syscall"
)

const (
	// Socket is where the supervisor serves HTTP. The host has the same path.
	Socket = "/var/lib/berth/sidecar.sock"
	// Program is the usual place of the host's copy of the image's binary, for `berth host install` and its standby.
	Program = "/usr/local/bin/berth"
	// Logs is the command that shows the agent's log.
	Logs = "docker compose logs berth"
)

// PathState takes a GET, and responds with a State. The other paths take a POST, and are systemctl's verbs: /start and
// /restart respond when the agent is ready or has failed, and /stop when it has ended.
const PathState = "/state"

// State describes the agent.
type State struct {
	Ready    bool
	Starting bool     // it is not ready yet, or will be tried again
	Failures int      // in a row
	Environ  []string // is part of its configuration
}

// Runs reports whether a supervisor listens at a socket of root or of this user. On a host with the package, the user berth
// can create a socket or a link at that path, and must not pass for an agent that runs as root.
func Runs(socket string) bool {
	st, err := os.Lstat(socket)
	if err != nil || st.Mode().Type() != fs.ModeSocket {
		return false
	}
	if owner := int(st.Sys().(*syscall.Stat_t).Uid); owner != 0 && owner != os.Geteuid() {
		return false
	}
	c, err := net.Dial("unix", socket)
	return err == nil && c.Close() == nil
}
