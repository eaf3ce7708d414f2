package client

import (
	"context"
	"net"
	"os"
	"sync/atomic"

	"berth/internal/host/platform"
)

// HeaderHostToken marks the response to a request to which the agent has added its host's token.
const HeaderHostToken = "X-Berth-Host-Token"

// HostTokenRemedy ends the refusal of such a request. Only a client's token lacks permissions.
const HostTokenRemedy = "; root on a client may not do this: run it on a server, or give a token"

// TokenRemedy says how to get a token.
func TokenRemedy() string {
	text := "Give one by -token, -token-file or BERTH_HTTP_TOKEN. `sudo berth acl token create` on a server makes one.\n"
	if !platform.Linux {
		return text + "Your own agent needs none: give no address, and set BERTH_DATA_DIR unless that is ~/.berth."
	}
	text += "On a host of `berth init`, root needs none"
	if os.Geteuid() == 0 {
		return text + " while the host is in its cluster: check with `berth health`."
	}
	return text + ": try sudo."
}

// ReaderSocket is where the agent adds its host's token to the reads of the group docker.
const ReaderSocket = "/run/berth/read.sock"

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// preferSockets connects to the first unix socket that this user can open, else as next does. It
// decides for each connection, because the agent may restart while a command runs. Once a socket has
// worked it is the only choice: an agent that stops or starts may have only its port, which adds no token.
func preferSockets(sockets []string, next dialFunc) dialFunc {
	var chosen atomic.Pointer[string]
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if socket := chosen.Load(); socket != nil {
			return next(ctx, "unix", *socket)
		}
		for _, socket := range sockets {
			if conn, err := next(ctx, "unix", socket); err == nil {
				chosen.Store(&socket)
				return conn, nil
			}
		}
		return next(ctx, network, addr)
	}
}

// AtSocket makes a client for a unix socket. It ignores the user's variables, whose token is for another address.
func AtSocket(path string) *Client {
	return New(&Flags{addr: "unix://" + path}, func(...string) string { return "" })
}
