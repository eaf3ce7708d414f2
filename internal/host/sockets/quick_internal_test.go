package sockets

import (
	"net"
	"testing"

	"golang.org/x/net/nettest"
)

func TestQuickConn_IsANetConn(t *testing.T) {
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, nil, nil, err
		}
		defer func() { _ = l.Close() }()
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			return nil, nil, nil, err
		}
		server, err := l.Accept()
		return Quick(client), Quick(server), func() { _, _ = client.Close(), server.Close() }, err
	})
}
