package tlsconfig

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/daemon/options"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

const day = 24 * time.Hour

func wantFinding(t *testing.T, l Loaded, kind problems.Kind, why string) {
	t.Helper()
	if f := append(l.Findings(), problems.Finding{})[0]; f.Kind != kind || !strings.Contains(f.Why, why) {
		t.Fatalf("got %s %q, want %s %q", f.Kind, f.Why, kind, why)
	}
}

func TestFindings_FollowTheLoadedCertificateAndItsAuthority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := testutil.NewAuthority(t)
		c := options.TLSConfig{CAFile: a.CA()}
		c.CertFile, c.KeyFile = a.IssueUntil(t, "web", time.Now().Add(30*day+time.Second))
		https, err := NewHTTPS(c)
		testutil.NoError(t, err)
		l := Loaded{HTTPS: https}
		wantFinding(t, l, "", "")
		time.Sleep(time.Second)
		wantFinding(t, l, problems.KindTLSExpiry, "web.pem has the expiry date 2000-01-31 00:00 UTC (tls.https.cert_file")

		time.Sleep(31 * day)
		a.Issue(t, "web")
		apply, err := https.Prepare(c)
		testutil.NoError(t, err)
		wantFinding(t, l, problems.KindTLSExpired, "web.pem")
		apply()
		wantFinding(t, l, "", "")
		time.Sleep(40 * day)
		wantFinding(t, l, problems.KindCAExpiry, "tls.https.ca_file")
	})
}

func TestFindings_OfABundleOnlyTheAuthorityInUseCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		retired, dir := testutil.NewAuthority(t), t.TempDir()
		time.Sleep(testutil.Lifetime + day)
		current := testutil.NewAuthority(t)
		testutil.NoError(t, os.Link(retired.CA(), filepath.Join(dir, "retired.pem")))
		testutil.NoError(t, os.Link(current.CA(), filepath.Join(dir, "current.pem")))
		of := func(issuer *testutil.Authority, name string) Loaded {
			return Loaded{RPC: rpcOf(t, issuer, false, name, func(c *options.TLSConfig) { c.CAFile, c.CAPath = "", dir })}
		}
		wantFinding(t, of(current, "client"), "", "")
		wantFinding(t, of(retired, "client"), problems.KindCAExpired, "retired.pem")
		testutil.Equal(t, of(current, "").Expiries(), map[string]time.Time{"tls.internal_rpc.ca_path": time.Now().Add(testutil.Lifetime).UTC()})
	})
}

func TestForChecks_ShowsTheRenewedCertificate(t *testing.T) {
	a, c := testutil.NewAuthority(t), loaded(t, "enable_agent_tls_for_checks: true")
	rpc := rpcOf(t, a, false, "old", func(block *options.TLSConfig) { c.TLS.RPC = *block })
	get, err := ForChecks(c, rpc)
	testutil.NoError(t, err)
	running := get().Clone()
	c.TLS.RPC.CertFile, c.TLS.RPC.KeyFile = a.Issue(t, "new")
	apply, err := rpc.Prepare(c.TLS.RPC)
	testutil.NoError(t, err)
	apply()
	shown, err := running.GetClientCertificate(&tls.CertificateRequestInfo{
		Version: tls.VersionTLS13, SignatureSchemes: []tls.SignatureScheme{tls.ECDSAWithP256AndSHA256},
	})
	testutil.NoError(t, err)
	testutil.Equal(t, shown.Leaf.Subject.CommonName, "new")
}

func TestFindings_TheServedIssuerCountsAlthoughItWasRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := testutil.NewAuthority(t)
		time.Sleep(testutil.Lifetime - day)
		c := options.TLSConfig{CAFile: a.CA()}
		c.CertFile, c.KeyFile = a.Issue(t, "web")
		leaf, err := os.ReadFile(c.CertFile)
		testutil.NoError(t, err)
		issuer, err := os.ReadFile(a.CA())
		testutil.NoError(t, err)
		testutil.NoError(t, os.WriteFile(c.CertFile, append(leaf, issuer...), 0o600))
		a.Renew(t)
		https, err := NewHTTPS(c)
		testutil.NoError(t, err)
		wantFinding(t, Loaded{HTTPS: https}, problems.KindCAExpiry, "tls.https.cert_file")
	})
}

// readableOnce returns a pipe with the file's text. It stands for a file that is replaced right after it was read.
func readableOnce(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	testutil.NoError(t, err)
	r, w, err := os.Pipe()
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	_, err = w.Write(text)
	testutil.NoError(t, err)
	testutil.NoError(t, w.Close())
	return fmt.Sprint("/dev/fd/", r.Fd())
}

func TestExpiries_AreThoseOfWhatWasLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, now := testutil.NewAuthority(t), time.Now().UTC()
		cert, key := a.IssueUntil(t, "web", now.Add(day))
		https, err := NewHTTPS(options.TLSConfig{CAFile: readableOnce(t, a.CA()), CertFile: readableOnce(t, cert), KeyFile: key})
		testutil.NoError(t, err)
		testutil.Equal(t, Loaded{HTTPS: https}.Expiries(),
			map[string]time.Time{"tls.https.cert_file": now.Add(day), "tls.https.ca_file": now.Add(testutil.Lifetime)})
	})
}

func TestNewHTTPS_NamesTheFilesOfAHalfRenewedPair(t *testing.T) {
	a := testutil.NewAuthority(t)
	_, key := a.Issue(t, "old")
	cert, _ := a.Issue(t, "new")
	_, err := NewHTTPS(options.TLSConfig{CertFile: cert, KeyFile: key})
	if want := "tls.https: certificate " + cert + " with key " + key; !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Fatalf("got %v, want %s", err, want)
	}
}
