package check

import (
	"context"
	"errors"
	"net"
)

type tcpRunner struct{ endpoint }

// Run connects, and closes the connection.
func (t *tcpRunner) Run(ctx context.Context) Result {
	ctx, cancel := context.WithTimeout(ctx, t.timeout)
	defer cancel()
	conn, err := t.connect(ctx)
	if err != nil {
		if dial := new(net.OpError); t.tls != nil && !errors.As(err, &dial) { // errors of the handshake do not name the address
			return critical("TLS handshake with %s: %v", t.addr, err).orTimeout(ctx, err)
		}
		return critical("%v", err).orTimeout(ctx, err)
	}
	conn.Close()
	return passing("TCP connect %s: Success", t.addr)
}
