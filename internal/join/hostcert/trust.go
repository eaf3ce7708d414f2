package hostcert

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
)

// Trust is a host's credentials, checked and ready for handshakes. It never changes.
type Trust struct {
	Credentials
	Self    Identity        // in the certificate
	Current bool            // the present authority has signed the certificate
	Chain   tls.Certificate // to show to peers
	Gossip  [][]byte        // the roster's gossip keys

	roots   *x509.CertPool
	listed  map[PublicKey]Host
	revoked map[PublicKey]bool
	servers []Host
}

// ErrUnknown refuses a peer that is not a host of this cluster.
var ErrUnknown = errors.New("the peer has no host certificate of this cluster")

// NewTrust fails for credentials that no agent could use.
func NewTrust(c Credentials) (*Trust, error) {
	r := c.Roster
	if len(c.Key) != ed25519.SeedSize || r == nil || len(r.Authorities) == 0 || len(r.GossipKeys) == 0 {
		return nil, errors.New("the credentials are incomplete")
	}
	leaf, err := x509.ParseCertificate(c.Certificate)
	if err != nil {
		return nil, fmt.Errorf("the host's certificate: %w", err)
	}
	self, ok := Subject(leaf)
	if !ok || publicKey(leaf.PublicKey) != c.Key.Public() {
		return nil, errors.New("the certificate is not for this host's key")
	}
	t := &Trust{
		Credentials: c, Self: self, roots: x509.NewCertPool(),
		Chain:  tls.Certificate{Certificate: append([][]byte{c.Certificate}, r.Endorsements...), PrivateKey: c.Key.signer()},
		listed: map[PublicKey]Host{}, revoked: map[PublicKey]bool{},
	}
	for i, der := range r.Authorities {
		root, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, fmt.Errorf("the authority's certificate: %w", err)
		}
		t.roots.AddCert(root)
		t.Current = t.Current || i == 0 && leaf.CheckSignatureFrom(root) == nil
	}
	for _, text := range r.GossipKeys {
		key, err := base64.StdEncoding.DecodeString(text)
		if err != nil || !slices.Contains([]int{16, 24, 32}, len(key)) {
			return nil, errors.New("a gossip key is not an AES key in base64")
		}
		t.Gossip = append(t.Gossip, key)
	}
	for _, h := range r.Hosts {
		if t.listed[h.Key] = h; h.Server {
			t.servers = append(t.servers, h)
		}
	}
	for _, h := range r.Revoked {
		t.revoked[h.Key] = true
	}
	return t, nil
}

// Identify returns the host behind the certificates of a TLS handshake, which has proved that the peer
// has the first one's key. The roster's entry outranks the certificate, which may have a former name or
// role. The error is ErrRevoked or ErrUnknown.
func (t *Trust) Identify(chain []*x509.Certificate) (Host, error) {
	if len(chain) == 0 {
		return Host{}, ErrUnknown
	}
	key := publicKey(chain[0].PublicKey)
	if h, ok := t.listed[key]; ok {
		return h, nil
	}
	if t.revoked[key] {
		return Host{}, ErrRevoked
	}
	id, ok := Subject(chain[0])
	// A removed client may have a second certificate that was never listed. A server's ends with the authority.
	if !ok || key == "" || !id.Server && t.Roster.Removed(id.Datacenter, id.Node) {
		return Host{}, ErrUnknown
	}
	options := x509.VerifyOptions{Roots: t.roots, Intermediates: x509.NewCertPool(), CurrentTime: notBefore}
	for _, endorsement := range chain[1:] {
		options.Intermediates.AddCert(endorsement)
	}
	if _, err := chain[0].Verify(options); err == nil {
		return Host{Identity: id, Key: key}, nil
	}
	if h, ok := find(t.Roster.Carried, func(h Host) bool { return h.Key == key }); ok {
		return h, nil
	}
	return Host{}, ErrUnknown
}

// Servers lists the servers of all datacenters.
func (t *Trust) Servers() []Host { return t.servers }
