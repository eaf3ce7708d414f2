package textfile

import (
	"bytes"
	"crypto/tls"
)

// Token returns the content of a file with one word, such as a token or an ID.
func Token(data []byte) string {
	return string(bytes.TrimSpace(plainEverywhere(Clean(data))))
}

// ReadPEM returns a PEM file as encoding/pem needs it: with plain spaces, and not indented.
func ReadPEM(name string) ([]byte, error) {
	text, err := Read(name)
	var out []byte
	for line := range bytes.Lines(plainEverywhere(text)) {
		out = append(append(out, bytes.TrimSpace(line)...), '\n')
	}
	return out, err
}

// KeyPair is tls.LoadX509KeyPair with ReadPEM.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := ReadPEM(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := ReadPEM(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
