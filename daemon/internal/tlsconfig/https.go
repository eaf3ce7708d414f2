// Package tlsconfig loads and reloads the certificates that the configuration names, and reports when they expire.
package tlsconfig

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"berth/daemon/options"
	"berth/internal/client"
)

// HTTPS is the TLS of a listener whose certificate can be read again while it serves.
type HTTPS struct {
	current atomic.Pointer[tls.Config]
	needed  atomic.Pointer[[]certificate]
}

// NewHTTPS reads the files; nil when no certificate is configured.
func NewHTTPS(c options.TLSConfig) (*HTTPS, error) {
	if c.CertFile == "" {
		return nil, nil
	}
	s := &HTTPS{}
	apply, err := s.Prepare(c)
	if err != nil {
		return nil, err
	}
	apply()
	return s, nil
}

// Prepare reads the files. apply makes them valid.
func (s *HTTPS) Prepare(c options.TLSConfig) (apply func(), err error) {
	if c.CertFile == "" {
		return nil, errors.New("tls.https: cert_file was taken out: that needs a restart")
	}
	t, needed, err := readTLS("tls.https", c)
	if err != nil {
		return nil, err
	}
	t.ClientCAs, t.RootCAs = t.RootCAs, nil
	if c.VerifyIncoming {
		if t.ClientCAs == nil {
			return nil, errors.New("tls.https: verify_incoming needs ca_file or ca_path")
		}
		t.ClientAuth = tls.RequireAndVerifyClientCert
	}
	t.NextProtos = []string{"h2", "http/1.1"}
	return func() {
		s.current.Store(t)
		s.needed.Store(&needed)
	}, nil
}

// readTLS reads the files of one TLS block of the configuration: certificate and authorities (RootCAs). It also sets the allowed
// versions and cipher suites.
func readTLS(block string, c options.TLSConfig) (t *tls.Config, needed []certificate, err error) {
	files := client.TLS{CAFile: c.CAFile, CAPath: c.CAPath, Cert: c.CertFile, Key: c.KeyFile, Verify: true}
	t, authorities, err := files.Load()
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", block, err)
	}
	if c.MinVersion == "TLSv1_3" {
		t.MinVersion = tls.VersionTLS13
	}
	for name := range strings.SplitSeq(c.CipherSuites, ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		id, ok := cipherSuite(name)
		if !ok {
			return nil, nil, fmt.Errorf("%s: cipher suite %q is not known", block, name)
		}
		t.CipherSuites = append(t.CipherSuites, id)
	}
	return t, neededCertificates(parseOwn(block, c, t.Certificates), parseAuthorities(block, c, authorities)), nil
}

func cipherSuite(name string) (uint16, bool) {
	for _, c := range tls.CipherSuites() {
		if c.Name == name {
			return c.ID, true
		}
	}
	return 0, false
}

// Config gives each connection the newest files.
func (s *HTTPS) Config() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"},
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return s.current.Load(), nil },
	}
}
