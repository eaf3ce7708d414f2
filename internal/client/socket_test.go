package client

import (
	"context"
	"net"
	"syscall"
	"testing"
)

func TestPreferSockets_StaysWithTheSocketThroughARestart(t *testing.T) {
	var socketUp bool
	var got string
	dial := preferSockets([]string{"cli.sock"}, func(_ context.Context, network, _ string) (net.Conn, error) {
		if network == "unix" && !socketUp {
			return nil, syscall.ENOENT
		}
		got = network
		return nil, nil
	})
	for i, want := range []string{"tcp", "unix", "", "unix"} {
		socketUp, got = i%2 == 1, ""
		if _, err := dial(t.Context(), "tcp", "127.0.0.1:8500"); got != want || (err != nil) != (want == "") {
			t.Errorf("connection %d: %q, %v; want %q", i, got, err, want)
		}
	}
}
