package testutil

import (
	"net"
	"testing"
)

func TestOffline_HasOnlyLoopback(t *testing.T) {
	Offline(t, func(t *testing.T) {
		addrs, err := net.InterfaceAddrs()
		NoError(t, err)
		for _, a := range addrs {
			if !a.(*net.IPNet).IP.IsLoopback() {
				t.Errorf("the namespace has %v", a)
			}
		}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		NoError(t, err)
		defer l.Close()
		conn, err := net.Dial("tcp", l.Addr().String())
		NoError(t, err)
		conn.Close()
	})
}
