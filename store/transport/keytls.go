package transport

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"math/big"
	"slices"
	"sync"
	"time"
)

const (
	caInfo     = "berth cluster CA v1" // HKDF context: changing it changes every cluster's CA
	serverName = "agent.berth.internal"
)

// validFrom and validUntil hold for all certificates. Only the key decides who belongs to the cluster: a host may join before its
// clock is right.
var validFrom, validUntil = time.Unix(0, 0).UTC(), time.Date(2120, 1, 1, 0, 0, 0, 0, time.UTC)

// KeyTLS is mutual TLS from the gossip keyring. Each gossip key gives, by HKDF, the key of a certificate authority, which
// is the same on all agents. An agent signs its own certificate with the authority of the primary key and trusts those of
// all keys. So a rotation of the keyring also rotates the authority.
type KeyTLS struct {
	keys func() [][]byte // primary first

	mu     sync.Mutex // guards the rest
	bundle *bundle
	before [][]byte // the keys at the last call of Shrunk
}

// bundle has the certificates for one state of the keyring. It is never changed.
type bundle struct {
	keys  [][]byte
	cert  tls.Certificate
	roots *x509.CertPool
}

// NewKeyTLS fails when no certificate can be made. keys is called for each connection.
func NewKeyTLS(keys func() [][]byte) (*KeyTLS, error) {
	k := &KeyTLS{keys: keys}
	if _, err := k.current(); err != nil {
		return nil, err
	}
	return k, nil
}

// Server is the configuration for the next incoming connection.
func (k *KeyTLS) Server() *tls.Config {
	b, err := k.current()
	if err != nil {
		return &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, err }}
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{b.cert}, SessionTicketsDisabled: true,
		ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: b.roots,
	}
}

// Client is the configuration for the next outgoing connection.
func (k *KeyTLS) Client() *tls.Config {
	b, err := k.current()
	if err != nil {
		return &tls.Config{RootCAs: x509.NewCertPool(), ServerName: serverName} // trusts no peer
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{b.cert}, RootCAs: b.roots, ServerName: serverName}
}

// Shrunk is whether a key was removed from the keyring since the last call.
func (k *KeyTLS) Shrunk() bool {
	keys := k.keys()
	k.mu.Lock()
	defer k.mu.Unlock()
	before := k.before
	k.before = nil
	for _, key := range keys {
		k.before = append(k.before, bytes.Clone(key))
	}
	return slices.ContainsFunc(before, func(old []byte) bool {
		return !slices.ContainsFunc(keys, func(key []byte) bool { return bytes.Equal(key, old) })
	})
}

// Trusts is whether the key of a peer's certificate is still in the keyring.
func (k *KeyTLS) Trusts(peer *x509.Certificate) bool {
	b, err := k.current()
	if err != nil {
		return false
	}
	_, err = peer.Verify(x509.VerifyOptions{Roots: b.roots, CurrentTime: peer.NotBefore, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err == nil
}

func (k *KeyTLS) current() (*bundle, error) {
	keys := k.keys()
	k.mu.Lock()
	defer k.mu.Unlock()
	if b := k.bundle; b != nil && slices.EqualFunc(b.keys, keys, bytes.Equal) {
		return b, nil
	}
	b, err := newBundle(keys)
	if err != nil {
		return nil, err
	}
	k.bundle = b
	return b, nil
}

func newBundle(keys [][]byte) (*bundle, error) {
	if len(keys) == 0 {
		return nil, fmt.Errorf("derive certificates: the keyring is empty")
	}
	b := &bundle{roots: x509.NewCertPool()}
	for i, key := range keys {
		b.keys = append(b.keys, bytes.Clone(key))
		ca, caKey, err := authority(key)
		if err != nil {
			return nil, fmt.Errorf("derive cluster CA: %w", err)
		}
		b.roots.AddCert(ca)
		if i == 0 {
			if b.cert, err = leaf(ca, caKey); err != nil {
				return nil, fmt.Errorf("make this agent's certificate: %w", err)
			}
		}
	}
	return b, nil
}

// authority derives the CA of a gossip key. All agents get the same one.
func authority(key []byte) (*x509.Certificate, ed25519.PrivateKey, error) {
	seed, err := hkdf.Key(sha256.New, key, nil, caInfo, ed25519.SeedSize)
	if err != nil {
		return nil, nil, err
	}
	priv := ed25519.NewKeyFromSeed(seed)
	t := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "berth cluster"}, IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		NotBefore: validFrom, NotAfter: validUntil, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, t, t, priv.Public(), priv)
	if err != nil {
		return nil, nil, err
	}
	ca, err := x509.ParseCertificate(der)
	return ca, priv, err
}

// leaf signs a new certificate for this agent.
func leaf(ca *x509.Certificate, caKey ed25519.PrivateKey) (tls.Certificate, error) {
	pub, priv, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return tls.Certificate{}, err
	}
	t := &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: "berth agent"}, DNSNames: []string{serverName},
		NotBefore: validFrom, NotAfter: validUntil, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, t, ca, pub, caKey)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: priv}, nil
}
