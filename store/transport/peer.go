package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"slices"
)

type peerKey struct{}

// PeerCertificates returns the certificates of the connection on which a request has come; nil for clear text.
func PeerCertificates(ctx context.Context) []*x509.Certificate {
	chain, _ := ctx.Value(peerKey{}).([]*x509.Certificate)
	return chain
}

// IsRaft reports whether a handshake is that of a raft connection.
func IsRaft(s tls.ConnectionState) bool { return s.NegotiatedProtocol == protoRaft }

// hostTLS is a TLS with a certificate for each host, which may also take those of a KeyTLS.
type hostTLS interface {
	// Trusts reports whether a connection may stay open.
	Trusts(chain []*x509.Certificate) bool
	// Mismatch explains a handshake that has failed over a certificate; "" if the gossip keys must differ.
	Mismatch(err error) string
}

// mismatch is "" unless a handshake has failed over host certificates.
func (t *Transport) mismatch(err error) string {
	if h, ok := t.cfg.TLS.(hostTLS); ok && keyMismatch(err) {
		return h.Mismatch(err)
	}
	return ""
}

// plainPeer explains why a peer without TLS is refused; "" if a gossip key is all that it lacks.
func (t *Transport) plainPeer() string {
	if h, ok := t.cfg.TLS.(hostTLS); ok {
		return h.Mismatch(errForeign)
	}
	return ""
}

// Redial makes later requests use new connections. Those that run are not disturbed.
func (t *Transport) Redial() {
	t.mu.Lock()
	all := slices.Collect(maps.Keys(t.conns))
	t.mu.Unlock()
	t.pool.renew(all)
}
