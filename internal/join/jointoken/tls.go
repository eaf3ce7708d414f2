package jointoken

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"math/big"
	"net/netip"
	"strings"
	"time"

	"berth"
)

// Description begins the description of the ACL token behind a join token. Such a token has no
// permissions, and its SecretID never leaves the cluster: both ends' keys are derived from it.
const Description = "Join token"

// ClientDescription does the same for a token that admits only clients. Servers of 0.2.0 cannot enforce that, and
// take it for no join token at all.
const ClientDescription = "Client join token"

// ErrNeedsCertificates refuses such a token where the gossip key would let its holder act as a server.
var ErrNeedsCertificates = errors.New("a join token for clients only needs host certificates, which this cluster " +
	"does not enforce: run `berth operator certificates enable` on a server")

// Is reports whether an ACL token with these properties stands for a join token of either kind.
func Is(description string, local, expires bool) bool {
	kind, _, _ := strings.Cut(description, ": ")
	return (kind == Description || kind == ClientDescription) && local && expires
}

// ClientsOnly reports whether the join token with this description admits only clients.
func ClientsOnly(description string) bool { return strings.HasPrefix(description, ClientDescription) }

// Issuer is what the servers of one cluster know about one join token.
type Issuer struct {
	Cluster  string
	Accessor string // AccessorID of the ACL token
	SecretID string
}

// Token returns the join token. The same Issuer always gives the same keys.
func (i Issuer) Token(servers []netip.AddrPort, expires time.Time) (Token, error) {
	if !berth.IsUUID(i.Accessor) || !berth.IsUUID(i.SecretID) {
		return Token{}, errors.New("the secret of the join token is hidden: this needs acl:write")
	}
	t := Token{Cluster: i.Cluster, Servers: servers, Expires: expires}
	_, _ = hex.Decode(t.Accessor[:], []byte(strings.ReplaceAll(i.Accessor, "-", ""))) // a UUID
	t.Pin, t.Secret = pin(i.serverKey().Public()), i.secret()
	return t, nil
}

func (i Issuer) serverKey() ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(derive([]byte(i.SecretID), "server key "+i.Cluster))
}

func (i Issuer) secret() [16]byte {
	return [16]byte(derive([]byte(i.SecretID), "host secret "+i.Cluster))
}

func hostKey(secret [16]byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(derive(secret[:], "host key"))
}

func derive(secret []byte, purpose string) []byte {
	// It fails only for lengths that SHA-256 cannot give.
	key, _ := hkdf.Key(sha256.New, secret, nil, "berth join v1 "+purpose, ed25519.SeedSize)
	return key
}

// pin hashes a public key. Keys of other types all get a hash that no token has.
func pin(key any) [20]byte {
	public, _ := key.(ed25519.PublicKey)
	sum := sha256.Sum256(public)
	return [20]byte(sum[:])
}

// nameSuffix follows the token's ID in the server name (SNI) of a new host's TLS connection.
const nameSuffix = ".join.berth.internal"

// AccessorOf returns the ID of the token that a TLS server name asks for. ok is false for the
// names of all other connections.
func AccessorOf(serverName string) (accessor string, ok bool) {
	return strings.CutSuffix(serverName, nameSuffix)
}

// ErrWrongPeer ends a handshake with a peer that does not have the expected key.
var ErrWrongPeer = errors.New("the peer does not have the key of this join token")

// ServerTLS admits only a peer that has the join token.
func (i Issuer) ServerTLS() (*tls.Config, error) {
	c, err := pinned(i.serverKey(), pin(hostKey(i.secret()).Public()))
	c.ClientAuth = tls.RequireAnyClientCert
	return c, err
}

// ClientTLS accepts only a server of the cluster that has made the token. Another holder of the
// token cannot pass as one.
func (t Token) ClientTLS() (*tls.Config, error) {
	c, err := pinned(hostKey(t.Secret), t.Pin)
	c.ServerName = t.ID() + nameSuffix
	c.InsecureSkipVerify = true // VerifyConnection compares the key
	return c, err
}

// pinned is mutual TLS with known public keys. Names and dates in the certificates mean nothing,
// so a host can join before its clock is right.
func pinned(own ed25519.PrivateKey, peer [20]byte) (*tls.Config, error) {
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, own.Public(), own)
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{"h2"},
		SessionTicketsDisabled: true,
		Certificates:           []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: own}},
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 || pin(s.PeerCertificates[0].PublicKey) != peer {
				return ErrWrongPeer
			}
			return nil
		},
	}, err
}
