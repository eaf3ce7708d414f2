package membership

import (
	"context"
	"time"
)

// acceptTimeout lets the kernel repeat a lost packet once.
const acceptTimeout = 1500 * time.Millisecond

// Accepts reports whether a LAN gossip port accepts a connection, which the kernel does however busy the agent is.
func (d *Directory) Accepts(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, acceptTimeout)
	defer cancel()
	conn, err := d.LAN.Dial(ctx, addr)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}
