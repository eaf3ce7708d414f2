package client

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"

	"berth/internal/text/textfile"
)

// TLS has the files and names for a client's TLS.
type TLS struct {
	CAFile, CAPath, Cert, Key, ServerName string
	Verify                                bool
}

// AuthorityFile is CAFile, or a file in CAPath, as it was read.
type AuthorityFile struct {
	Name string
	PEM  []byte
}

// Config reads the files and makes a tls.Config.
func (t TLS) Config() (*tls.Config, error) {
	c, _, err := t.Load()
	return c, err
}

// Load is Config, and also returns the authorities, which a tls.Config cannot list.
func (t TLS) Load() (c *tls.Config, authorities []AuthorityFile, err error) {
	c = &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: t.ServerName,
		InsecureSkipVerify: !t.Verify, // only when the user says so
	}
	files, err := t.authorityFiles()
	if err != nil {
		return nil, nil, err
	}
	if len(files) > 0 {
		c.RootCAs = x509.NewCertPool()
	}
	for _, f := range files {
		pem, err := textfile.ReadPEM(f)
		if err != nil {
			return nil, nil, fmt.Errorf("certificate authorities: %w", err)
		}
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, nil, fmt.Errorf("certificate authorities: %s holds no PEM certificate", f)
		}
		authorities = append(authorities, AuthorityFile{f, pem})
	}
	if (t.Cert == "") != (t.Key == "") {
		return nil, nil, fmt.Errorf("client-cert and client-key go together")
	}
	if t.Cert != "" {
		pair, err := textfile.KeyPair(t.Cert, t.Key)
		if err != nil {
			return nil, nil, fmt.Errorf("certificate %s with key %s: %w", t.Cert, t.Key, err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, authorities, nil
}

// authorityFiles lists CAFile and the files in CAPath.
func (t TLS) authorityFiles() ([]string, error) {
	files := []string{}
	if t.CAFile != "" {
		files = append(files, t.CAFile)
	}
	if t.CAPath != "" {
		entries, err := os.ReadDir(t.CAPath)
		if err != nil {
			return nil, fmt.Errorf("ca-path: %w", err)
		}
		for _, e := range entries {
			if !e.IsDir() {
				files = append(files, filepath.Join(t.CAPath, e.Name()))
			}
		}
	}
	return files, nil
}
