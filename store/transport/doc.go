// Package transport is port 8300, the server port: one TCP port for raft and HTTP/2, in clear text or with mutual TLS, and
// the connections to that port of other agents.
//
// In clear text the first byte tells the protocol of a connection: raftByte for raft, 'P' for HTTP/2, expressByte for
// an express connection. With TLS both ends agree on it by ALPN.
//
// Serve has one goroutine per connection and returns when all connections, in both directions, have ended. The goroutines
// of HTTP/2 client connections end with Close.
package transport
