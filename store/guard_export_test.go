package store

import (
	"context"
	"net/http"

	"berth/store/command"
	"berth/store/internal/rpc"
)

// GuardServerWrite returns what a server says to a write that is only for servers, from a node at a gossip address.
func (s *Store) GuardServerWrite(node, addr string) error {
	r := &http.Request{Header: http.Header{rpc.HeaderNode: {node}, rpc.HeaderNodeAddr: {addr}}}
	return localPeer{s.role.(*server)}.guard(r, &command.ACL{})
}

// ProposeAt sends a write to a server port, whatever gossip knows.
func (s *Store) ProposeAt(ctx context.Context, addr string, c command.Command) error {
	_, err := remote{router: s.router, addr: addr}.propose(ctx, c)
	return err
}
