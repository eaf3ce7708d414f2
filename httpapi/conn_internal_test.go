package httpapi

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/nettest"

	"berth"
	"berth/internal/testutil"
)

func TestQuickConn_IsANetConn(t *testing.T) {
	nettest.TestConn(t, func() (net.Conn, net.Conn, func(), error) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, nil, nil, err
		}
		defer l.Close()
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			return nil, nil, nil, err
		}
		server, err := l.Accept()
		return newQuickConn(client), newQuickConn(server), func() { client.Close(); server.Close() }, err
	})
}

func TestWriteLimits_AWriteOutlivesItsRequestButNotItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limits writeLimits
		for _, sinceOther := range []time.Duration{0, 999 * time.Millisecond, 30 * time.Second} {
			limits.begin(t.Context())
			time.Sleep(sinceOther)
			request, disconnect := context.WithCancel(berth.WithAsker(t.Context(), "asker"))
			write, cancel := context.WithCancel(limits.begin(request))
			began := time.Now()
			disconnect()
			<-write.Done()
			if took := time.Since(began); took < writeTime || took > writeTime+time.Second {
				t.Errorf("the write has ended after %v", took)
			}
			testutil.Equal(t, context.Cause(write), context.DeadlineExceeded)
			testutil.Equal(t, berth.AskedThrough(write).By, "asker")
			cancel()
		}
	})
}
