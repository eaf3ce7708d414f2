package check

import (
	"io"
	"net"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestTCP_TestsTheContainerBehindAProxy(t *testing.T) { testutil.Offline(t, containerBehindAProxy) }

func containerBehindAProxy(t *testing.T) {
	serve := func(handle func(net.Conn)) string {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		testutil.NoError(t, err)
		t.Cleanup(func() { _ = l.Close() })
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				handle(conn)
				_ = conn.Close()
			}
		}()
		return l.Addr().String()
	}
	closes := serve(func(net.Conn) {})
	greets := serve(func(c net.Conn) { _, _ = io.WriteString(c, "220\n") })
	waits := serve(func(c net.Conn) { _, _ = io.Copy(io.Discard, c) })
	const refuses = "127.0.0.1:1"
	for name, c := range map[string]struct{ published, backend, want string }{
		"nothing listens":             {closes, refuses, berth.StatusCritical},
		"the server closes at once":   {closes, closes, berth.StatusPassing},
		"no link to the container":    {closes, "", berth.StatusPassing},
		"a firewall, and a greeting":  {greets, refuses, berth.StatusPassing},
		"a firewall, and silence":     {waits, refuses, berth.StatusPassing},
		"the published port is wrong": {refuses, waits, berth.StatusCritical},
	} {
		def := berth.CheckDefinition{Backend: c.backend, CheckTarget: berth.CheckTarget{TCP: c.published}}
		if got := confined(t, "", def); got.Status != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
