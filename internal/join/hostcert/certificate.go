// Package hostcert gives each host of a cluster an identity of its own: a key, a certificate, and
// the roster by which it verifies the others. docs/decisions/0013-host-certificates.md gives the
// reasons.
package hostcert

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Identity is what a certificate says about its host.
type Identity struct {
	Node       string
	Datacenter string
	Server     bool `json:",omitempty"`
}

// Role is "server" or "client".
func (id Identity) Role() string {
	if id.Server {
		return "server"
	}
	return "client"
}

// Is reports whether id names this node. Node names ignore case, as in the catalog, whose
// keys are in lower case: that also joins İ and i, which strings.EqualFold keeps apart.
func (id Identity) Is(datacenter, node string) bool {
	return id.Datacenter == datacenter && strings.EqualFold(strings.ToLower(id.Node), strings.ToLower(node))
}

// Key is the seed of an Ed25519 private key.
type Key []byte

// PublicKey is an Ed25519 public key in base64.
type PublicKey string

// NewKey makes the key of a host or an authority.
func NewKey() Key {
	k := make(Key, ed25519.SeedSize)
	_, _ = rand.Read(k) // never fails
	return k
}

func (k Key) signer() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(k) }

// Public returns the key under which the roster lists the host.
func (k Key) Public() PublicKey { return publicKey(k.signer().Public()) }

// Request returns a PKCS #10 request, which proves that the host has the key. It has no subject,
// because the server decides that.
func (k Key) Request() []byte {
	der, _ := x509.CreateCertificateRequest(rand.Reader, new(x509.CertificateRequest), k.signer()) // no field can be wrong
	return der
}

// RequestedKey verifies a PKCS #10 request, and returns its key.
func RequestedKey(request []byte) (PublicKey, error) {
	r, err := x509.ParseCertificateRequest(request)
	if err == nil {
		err = r.CheckSignature()
	}
	if err == nil && publicKey(r.PublicKey) == "" {
		err = errors.New("its key is not an Ed25519 key")
	}
	if err != nil {
		return "", fmt.Errorf("the certificate request is invalid: %w", err)
	}
	return publicKey(r.PublicKey), nil
}

// publicKey is "" for keys of other types.
func publicKey(key any) PublicKey {
	raw, _ := key.(ed25519.PublicKey)
	return PublicKey(base64.StdEncoding.EncodeToString(raw))
}

const organization = "berth host"

// All certificates have these dates. The second means "no expiry" (RFC 5280, 4.1.2.5).
var notBefore, notAfter = time.Unix(0, 0).UTC(), time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)

func hostTemplate(id Identity) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{
			Organization: []string{organization}, OrganizationalUnit: []string{id.Role()},
			Locality: []string{id.Datacenter}, CommonName: id.Node,
		},
		NotBefore: notBefore, NotAfter: notAfter, KeyUsage: x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
}

// Subject returns the identity that a certificate claims, unverified. ok is false for all but host
// certificates.
func Subject(c *x509.Certificate) (id Identity, ok bool) {
	s := &c.Subject
	if !slices.Contains(s.Organization, organization) || len(s.Locality) != 1 {
		return id, false
	}
	return Identity{s.CommonName, s.Locality[0], slices.Contains(s.OrganizationalUnit, "server")}, true
}

func authorityTemplate(key PublicKey) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: fmt.Sprintf("berth authority %.12s", key)},
		IsCA:    true, BasicConstraintsValid: true, MaxPathLen: -1,
		NotBefore: notBefore, NotAfter: notAfter, KeyUsage: x509.KeyUsageCertSign,
	}
}

// sign makes a certificate for subject with k as the authority.
func (k Key) sign(template *x509.Certificate, subject PublicKey) ([]byte, error) {
	if len(k) != ed25519.SeedSize {
		return nil, errors.New("only servers can issue certificates")
	}
	raw, err := base64.StdEncoding.DecodeString(string(subject))
	if err != nil {
		return nil, err
	}
	return x509.CreateCertificate(rand.Reader, template, authorityTemplate(k.Public()), ed25519.PublicKey(raw), k.signer())
}

// endorse makes a certificate for an authority, which may be k itself.
func (k Key) endorse(authority PublicKey) ([]byte, error) {
	return k.sign(authorityTemplate(authority), authority)
}
