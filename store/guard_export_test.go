package store

import (
	"net/http"

	"berth/store/command"
)

// GuardServerWrite returns what a server says to a write that is only for servers, from a node at a gossip address.
func (s *Store) GuardServerWrite(node, addr string) error {
	r := &http.Request{Header: http.Header{headerNode: {node}, headerNodeAddr: {addr}}}
	return here{s.role.(*server)}.guard(r, &command.ACL{})
}
