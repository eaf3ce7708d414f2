package transport

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"
)

// protoGuest is what classify calls a guest's connection. It is no ALPN name, so no peer can
// choose it, and no guest can choose another.
const protoGuest = "guest"

const (
	guestLife    = 30 * time.Second
	guestStreams = 2
)

// Guests are peers that are not members yet. They get a TLS configuration and a handler of their
// own, and reach nothing else on the port.
type Guests struct {
	// TLS returns the configuration for a server name, or nil if the name is not a guest's.
	TLS     func(serverName string) (*tls.Config, error)
	Handler http.Handler
}

// Admit lets guests use a port that has TLS. Call it before Serve.
func (t *Transport) Admit(g Guests) { t.guests = g }

// offerGuests makes cfg switch to a guest's configuration. After the handshake, *isGuest says
// whether it has.
func (t *Transport) offerGuests(cfg *tls.Config) (isGuest *bool) {
	isGuest = new(bool)
	if t.guests.TLS == nil {
		return isGuest
	}
	forMembers := cfg.GetConfigForClient
	cfg.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		own, err := t.guests.TLS(hello.ServerName)
		if *isGuest = own != nil || err != nil; *isGuest || forMembers == nil {
			return own, err
		}
		return forMembers(hello)
	}
	return isGuest
}

func (t *Transport) serveGuest(ctx context.Context, conn net.Conn) {
	ctx, cancel := context.WithTimeout(ctx, guestLife)
	defer cancel()
	context.AfterFunc(ctx, func() { conn.Close() })
	t.serveHTTP2(ctx, conn, t.counted(t.guests.Handler), http.HTTP2Config{MaxConcurrentStreams: guestStreams}, nil)
}
