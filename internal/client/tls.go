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

// Config reads the files and makes a tls.Config.
func (t TLS) Config() (*tls.Config, error) {
	c := &tls.Config{
		MinVersion: tls.VersionTLS12, ServerName: t.ServerName,
		InsecureSkipVerify: !t.Verify, // only when the user says so
	}
	files, err := t.AuthorityFiles()
	if err != nil {
		return nil, err
	}
	if len(files) > 0 {
		c.RootCAs = x509.NewCertPool()
	}
	for _, f := range files {
		pem, err := textfile.ReadPEM(f)
		if err != nil {
			return nil, fmt.Errorf("certificate authorities: %w", err)
		}
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("certificate authorities: %s holds no PEM certificate", f)
		}
	}
	if (t.Cert == "") != (t.Key == "") {
		return nil, fmt.Errorf("client-cert and client-key go together")
	}
	if t.Cert != "" {
		pair, err := textfile.KeyPair(t.Cert, t.Key)
		if err != nil {
			return nil, fmt.Errorf("client certificate: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// AuthorityFiles lists CAFile and the files in CAPath.
func (t TLS) AuthorityFiles() ([]string, error) {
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
