package credentials

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"berth/internal/join/hostcert"
	"berth/store/transport"
)

// hostServerName is the TLS server name by which an agent says that it has a host certificate.
const hostServerName = "host.berth.internal"

// TLS secures the server port with host certificates. Until those are enforced, it also takes and shows
// certificates that are derived from the gossip key.
type TLS struct {
	certs   *Keeper
	derived *transport.KeyTLS
}

// NewTLS takes the certificates that are derived from the gossip key.
func NewTLS(k *Keeper, derived *transport.KeyTLS) TLS { return TLS{k, derived} }

// Server is the configuration for the next incoming connection.
func (h TLS) Server() *tls.Config {
	t := h.certs.trust.Load()
	if t == nil {
		return h.derived.Server()
	}
	own := &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		Certificates: []tls.Certificate{t.Chain}, ClientAuth: tls.RequireAnyClientCert,
	}
	own.VerifyConnection = func(s tls.ConnectionState) error {
		peer, err := h.certs.trust.Load().Identify(s.PeerCertificates)
		switch raft := transport.IsRaft(s); {
		case !raft && errors.Is(err, hostcert.ErrRevoked):
			return nil // authorize refuses each request, and so tells the host why
		case raft && err == nil:
			return mustBeServer(peer, t.Self, s)
		case err != nil:
			return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
		}
		return nil
	}
	own.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if hello.ServerName == hostServerName || h.certs.Roster().Enforced() {
			return nil, nil
		}
		derived := h.derived.Server()
		derived.NextProtos = own.NextProtos
		return derived, nil
	}
	return own
}

// Client is the configuration for the next outgoing connection.
func (h TLS) Client() *tls.Config {
	t := h.certs.trust.Load()
	if t == nil {
		return h.derived.Client()
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: hostServerName,
		InsecureSkipVerify: true, // VerifyConnection does it: certificates name no address
		VerifyConnection: func(s tls.ConnectionState) error {
			peer, err := h.certs.trust.Load().Identify(s.PeerCertificates)
			switch {
			case err == nil:
				return mustBeServer(peer, t.Self, s)
			case errors.Is(err, hostcert.ErrRevoked):
				return errPeerRemoved
			case h.Trusts(s.PeerCertificates):
				return nil
			}
			return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: err}
		},
		GetClientCertificate: func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			// Only a server without a host certificate names authorities.
			if derived := h.derived.Client().Certificates; len(request.AcceptableCAs) > 0 && len(derived) > 0 {
				return &derived[0], nil
			}
			return &t.Chain, nil
		},
	}
}

var errPeerRemoved = errors.New("that server was removed from the cluster")

func mustBeServer(peer hostcert.Host, self hostcert.Identity, s tls.ConnectionState) error {
	if !peer.Server || transport.IsRaft(s) && peer.Datacenter != self.Datacenter {
		return fmt.Errorf("the peer is the %s %q of %s, and not a server of %s",
			peer.Role(), peer.Node, peer.Datacenter, self.Datacenter)
	}
	return nil
}

// Trusts reports whether a connection to a peer with these certificates may stay open.
func (h TLS) Trusts(chain []*x509.Certificate) bool {
	if t := h.certs.trust.Load(); t != nil {
		if _, err := t.Identify(chain); err == nil || t.Roster.Enforced() {
			return err == nil
		}
	}
	return h.derived.Trusts(chain[0])
}

// Mismatch explains a handshake that has failed over a certificate; "" if the gossip keys must differ.
func (h TLS) Mismatch(err error) string {
	const remedy = ": run `berth init -join TOKEN` on the host that is to join the other"
	if h.certs.Roster().Enforced() {
		return "this agent and the peer do not have valid host certificates of the same cluster" + remedy
	}
	if MismatchOf(err) == OtherAuthority {
		h.certs.needed.Store(true)
		return "the peer's cluster uses host certificates, and this agent has none" + remedy
	}
	return ""
}

// mismatch is why this agent has refused a peer's certificate.
type mismatch int

// The kinds of Mismatch.
const (
	NoMismatch mismatch = iota
	NoHostCertificate
	OtherAuthority
)

// MismatchOf classifies the error of a request.
func MismatchOf(err error) mismatch {
	refused, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok || len(refused.UnverifiedCertificates) == 0 {
		return NoMismatch
	}
	if _, ok := hostcert.Subject(refused.UnverifiedCertificates[0]); ok {
		return OtherAuthority
	}
	return NoHostCertificate
}
