package gossip

import (
	"fmt"
	"net"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// An agent that cannot start has to say why, also when its former neighbours still send to its port.
func TestClose_WhileOthersSend(t *testing.T) {
	for range 50 {
		p, err := New(Config{Logger: testutil.Logger(t), Name: "n", BindAddr: "127.0.0.1"})
		testutil.NoError(t, err)
		for _, network := range []string{"udp", "udp", "tcp", "tcp"} {
			c, err := net.Dial(network, fmt.Sprint("127.0.0.1:", p.Port()))
			testutil.NoError(t, err)
			defer c.Close()
			_, err = c.Write([]byte("hello"))
			testutil.NoError(t, err)
		}
		closed := make(chan struct{})
		go func() {
			defer close(closed)
			p.Close()
		}()
		select {
		case <-closed:
		case <-time.After(10 * time.Second):
			t.Fatal("the pool did not close within 10 s")
		}
	}
}
