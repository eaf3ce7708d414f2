// Package rpc has the client of the server port, and what both ends agree on: headers, the encoding of responses, and
// errors.
package rpc

import (
	"context"
	"errors"
	"time"

	"berth/internal/join/hostcert"
)

// Headers between agents. HeaderVia says where a request was forwarded from, so that it cannot go in a circle. A request
// from an agent of this datacenter is never forwarded inside the datacenter, except once when it asks for a relay.
// A request from another datacenter is never forwarded to a third one.
const (
	HeaderVia       = "X-Berth-Via"
	HeaderNode      = "X-Berth-Node"       // of the agent that asks for itself
	HeaderNodeAddr  = "X-Berth-Node-Addr"  // its gossip address
	HeaderNotLeader = "X-Berth-Not-Leader" // on an answer: the request was surely not run; with the leader's address if known
	ViaLAN          = "lan"
	ViaRelay        = "relay" // from a client agent that cannot reach the leader
	ViaWAN          = "wan"
)

// HeaderRoster has the ID of the roster that has revoked the caller. Servers of 0.3.0 do not send it.
const HeaderRoster = "X-Berth-Roster"

// HeaderWaited has the duration for which a blocking query has been under way. Releases up to 0.3.0 ignore it.
const HeaderWaited = "X-Berth-Waited"

// MaxBody bounds what another agent may propose in one piece.
const MaxBody = 64 << 20

// ErrRetry says that an attempt surely changed nothing and may be made again, at another server.
var ErrRetry = errors.New("try again")

// RevokedError is hostcert.ErrRevoked with the value of HeaderRoster.
type RevokedError struct{ Roster string }

func (RevokedError) Error() string { return hostcert.ErrRevoked.Error() }

func (RevokedError) Unwrap() error { return hostcert.ErrRevoked }

// Identity is what an agent's server port answers about the agent.
type Identity struct {
	Node       string
	ID         string
	Datacenter string
	WANPort    int
	LANPort    int
	Starting   bool `json:",omitempty"` // it is still reading its raft log
}

// ProbeTimeout is enough to open a connection over a slow link.
const ProbeTimeout = 3 * time.Second

// QuickTimeout is for requests that a server answers from memory.
const QuickTimeout = 2 * time.Second

// Call sends one request to the server that routing has chosen, and returns the body of its response.
type Call func(ctx context.Context, method, path string, body []byte) ([]byte, error)

// KeyringRequest is a keyring operation between servers.
type KeyringRequest struct {
	Op, Key   string
	Relay     int
	LocalOnly bool
}
