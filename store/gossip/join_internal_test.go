package gossip

import (
	"context"
	"errors"
	"net"
	"testing"

	"berth/internal/testkit/testutil"
)

// A stop of the agent waits for its joins, and memberlist waits up to 30 s for a peer.
func TestJoin_EndsWithItsContext(t *testing.T) {
	p := runPool(t, "agent")
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	returned := make(chan struct{})
	go func() {
		defer cancel()
		for n := 1; ; n++ {
			conn, err := silent.Accept()
			if err != nil {
				return
			}
			if n == 3 { // after the test of the port and the look for Consul, this is memberlist
				cancel()
				<-returned
			}
			_ = conn.Close()
		}
	}()
	_, err = p.Join(ctx, []string{silent.Addr().String()})
	close(returned)
	testutil.NoError(t, silent.Close())
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want the error of the context", err)
	}
}
