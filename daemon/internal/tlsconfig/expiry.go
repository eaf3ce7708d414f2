package tlsconfig

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	"berth/daemon/options"
	"berth/internal/client"
	"berth/internal/problems"
)

// expiryNotice is how long before its end a certificate is a problem.
const expiryNotice = 30 * 24 * time.Hour

// Loaded has the certificates that an agent uses now. Either field may be nil.
type Loaded struct {
	HTTPS *HTTPS
	RPC   *RPC
}

// certificate is one of those in a file of the configuration.
type certificate struct {
	*x509.Certificate
	option, file string
	leaf         bool // the agent's own, and no issuer
}

func byExpiry(a, b certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// certificates returns them with the first to expire in front.
func (l Loaded) certificates() (list []certificate) {
	if l.RPC != nil {
		list = append(list, *l.RPC.needed.Load()...)
	}
	if l.HTTPS != nil {
		list = append(list, *l.HTTPS.needed.Load()...)
	}
	slices.SortStableFunc(list, byExpiry)
	return list
}

// Expiries returns, for each option such as tls.https.cert_file, when the first of its certificates expires.
func (l Loaded) Expiries() map[string]time.Time {
	ends := map[string]time.Time{}
	for _, c := range slices.Backward(l.certificates()) {
		ends[c.option] = c.NotAfter
	}
	return ends
}

// Findings reports the certificates that expire soon, the first in front. Authorities have a kind of their own, so that
// whoever dismisses the warning for short-lived certificates still gets theirs.
func (l Loaded) Findings() (list []problems.Finding) {
	for _, c := range l.certificates() {
		kind, expired := problems.KindTLSExpiry, problems.KindTLSExpired
		if !c.leaf {
			kind, expired = problems.KindCAExpiry, problems.KindCAExpired
		}
		if time.Now().After(c.NotAfter) {
			kind = expired
		}
		if time.Until(c.NotAfter) <= expiryNotice && !slices.ContainsFunc(list, func(f problems.Finding) bool { return f.Kind == kind }) {
			end := c.NotAfter.UTC().Format("2006-01-02 15:04 MST")
			why := fmt.Sprintf("%s has the expiry date %s (%s, subject %q)", c.file, end, c.option, c.Subject)
			list = append(list, problems.Finding{Kind: kind, Why: why})
		}
	}
	return list
}

// neededCertificates returns the certificates on which a block depends: the agent's own, and its issuers. A bundle of
// authorities may also have retired or unrelated ones. If it has no issuer, its most lasting certificate stands for it.
func neededCertificates(own, authorities []certificate) (chain []certificate) {
	inChain := func(a certificate) bool {
		return slices.ContainsFunc(chain, func(b certificate) bool { return a.Equal(b.Certificate) })
	}
	for next := own[:min(1, len(own))]; len(next) > 0; {
		last := slices.MaxFunc(next, byExpiry)
		if inChain(last) {
			break
		}
		chain = append(chain, last)
		if next = last.issuersIn(own); len(next) == 0 { // peers get those of cert_file, even if ca_file has newer ones
			next = last.issuersIn(authorities)
		}
	}
	if len(chain) > 0 {
		chain[0].leaf = true
	}
	if len(authorities) > 0 && !slices.ContainsFunc(authorities, inChain) {
		chain = append(chain, slices.MaxFunc(authorities, byExpiry))
	}
	return chain
}

func (c certificate) issuersIn(list []certificate) []certificate {
	return slices.DeleteFunc(slices.Clone(list), func(issuer certificate) bool {
		return !bytes.Equal(c.RawIssuer, issuer.RawSubject) || c.CheckSignatureFrom(issuer.Certificate) != nil
	})
}

func parseOwn(block string, c options.TLSConfig, pairs []tls.Certificate) (list []certificate) {
	for _, pair := range pairs {
		for _, der := range pair.Certificate {
			list = appendParsed(list, der, block+".cert_file", c.CertFile)
		}
	}
	return list
}

func parseAuthorities(block string, c options.TLSConfig, files []client.AuthorityFile) (list []certificate) {
	for _, file := range files {
		option := block + ".ca_path"
		if file.Name == c.CAFile {
			option = block + ".ca_file"
		}
		for part, rest := pem.Decode(file.PEM); part != nil; part, rest = pem.Decode(rest) {
			list = appendParsed(list, part.Bytes, option, file.Name)
		}
	}
	return list
}

// appendParsed skips what is no certificate, as crypto/tls does.
func appendParsed(list []certificate, der []byte, option, file string) []certificate {
	if c, err := x509.ParseCertificate(der); err == nil {
		return append(list, certificate{Certificate: c, option: option, file: file})
	}
	return list
}
