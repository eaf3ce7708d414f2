package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"berth/daemon/options"
)

// protoRaft is how servers name raft when a connection to the server port is made.
const protoRaft = "berth-raft"

// RPC is the TLS of the server port as the option tls.internal_rpc describes it. Without that option the TLS is made
// from the gossip key. The files can be read again while the port serves.
type RPC struct {
	isServer       bool
	domain         string // of server names
	server, client atomic.Pointer[tls.Config]
	needed         atomic.Pointer[[]certificate]
}

// NewRPC reads the files; nil when no file is configured.
func NewRPC(c *options.Config) (*RPC, error) {
	if !explicit(c.TLS.RPC) {
		return nil, nil
	}
	t := &RPC{isServer: c.Store.Server, domain: strings.ToLower(strings.Trim(c.DNS.Zone.Domain, "."))}
	apply, err := t.Prepare(c.TLS.RPC)
	if err != nil {
		return nil, err
	}
	apply()
	return t, nil
}

func explicit(c options.TLSConfig) bool { return c.CertFile != "" || c.CAFile != "" || c.CAPath != "" }

// Prepare reads the files. apply makes them valid.
func (t *RPC) Prepare(c options.TLSConfig) (apply func(), err error) {
	if !explicit(c) {
		return nil, errors.New("tls.internal_rpc: ca_file and cert_file were taken out: that needs a restart")
	}
	base, needed, err := readTLS("tls.internal_rpc", c)
	if err != nil {
		return nil, err
	}
	if t.isServer && len(base.Certificates) == 0 {
		return nil, errors.New("tls.internal_rpc: a server needs cert_file and key_file in addition to ca_file")
	}
	return func() {
		t.needed.Store(&needed)
		t.server.Store(t.listener(base, c))
		t.client.Store(t.dialler(base, c))
	}, nil
}

// listener asks for certificates as configured; raft accepts only servers.
func (t *RPC) listener(base *tls.Config, c options.TLSConfig) *tls.Config {
	s := base.Clone()
	s.ClientCAs, s.RootCAs = base.RootCAs, nil
	switch {
	case c.VerifyIncoming:
		s.ClientAuth = tls.RequireAndVerifyClientCert
	case s.ClientCAs != nil:
		s.ClientAuth = tls.VerifyClientCertIfGiven
	}
	if c.VerifyServerHostname {
		s.VerifyConnection = func(cs tls.ConnectionState) error {
			if cs.NegotiatedProtocol != protoRaft {
				return nil
			}
			return t.isServerCert(cs.PeerCertificates)
		}
	}
	return s
}

// dialler checks the certificate chain itself, because the certificate has the name of a role and not of a host.
func (t *RPC) dialler(base *tls.Config, c options.TLSConfig) *tls.Config {
	d := base.Clone()
	d.InsecureSkipVerify = true // VerifyConnection does it
	d.VerifyConnection = func(cs tls.ConnectionState) error {
		if !c.VerifyOutgoing && !c.VerifyServerHostname {
			return nil
		}
		if len(cs.PeerCertificates) == 0 {
			return errors.New("the server shows no certificate")
		}
		opts := x509.VerifyOptions{Roots: base.RootCAs, Intermediates: x509.NewCertPool()}
		for _, i := range cs.PeerCertificates[1:] {
			opts.Intermediates.AddCert(i)
		}
		if _, err := cs.PeerCertificates[0].Verify(opts); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: cs.PeerCertificates, Err: err}
		}
		if c.VerifyServerHostname {
			return t.isServerCert(cs.PeerCertificates)
		}
		return nil
	}
	return d
}

// isServerCert accepts certificates for server.<datacenter>.<domain>, of any datacenter.
func (t *RPC) isServerCert(chain []*x509.Certificate) error {
	if len(chain) == 0 {
		return errors.New("the peer shows no certificate, a server's is needed")
	}
	for _, name := range chain[0].DNSNames {
		rest, ok := strings.CutPrefix(strings.ToLower(name), "server.")
		dc, found := strings.CutSuffix(rest, "."+t.domain)
		if ok && found && dc != "" && !strings.ContainsAny(dc, ".*") {
			return nil
		}
	}
	return fmt.Errorf("the peer's certificate is for %s, not for server.<datacenter>.%s (tls.internal_rpc.verify_server_hostname)",
		strings.Join(chain[0].DNSNames, ", "), t.domain)
}

// Server returns the present configuration of the listener. The caller may change the returned copy.
func (t *RPC) Server() *tls.Config { return t.server.Load().Clone() }

// Client returns the present configuration for connections to servers. The caller may change the returned copy.
func (t *RPC) Client() *tls.Config { return t.client.Load().Clone() }

// ForChecks is the TLS of checks when enable_agent_tls_for_checks is set: the certificate and authorities of
// tls.internal_rpc. Running checks get a renewed certificate from rpc, which may be nil.
func ForChecks(c *options.Config, rpc *RPC) (func() *tls.Config, error) {
	if !c.Checks.AgentTLS {
		return nil, nil
	}
	base, _, err := readTLS("tls.internal_rpc", c.TLS.RPC)
	if err != nil {
		return nil, fmt.Errorf("enable_agent_tls_for_checks: %w", err)
	}
	if rpc != nil {
		base.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if own := rpc.client.Load().Certificates; len(own) > 0 && request.SupportsCertificate(&own[0]) == nil {
				return &own[0], nil
			}
			return new(tls.Certificate), nil
		}
	}
	return func() *tls.Config { return base }, nil
}
