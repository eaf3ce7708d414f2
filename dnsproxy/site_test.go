package dnsproxy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

var siteRecords = []string{
	"wiki.corp.local. 300 A 10.7.0.1",
	"printer.local. 300 A 10.7.0.2",
	"nas. 300 A 10.7.0.3",
	"3.0.7.10.in-addr.arpa. 300 PTR nas.",
	"api.cloud.internal. 300 A 169.254.7.7",
	"instance-data. 300 A 169.254.7.7",
	"time.corp.example. 300 A 169.254.7.8",
}

func searching(t *testing.T, domains string) func(*Config) {
	file := filepath.Join(t.TempDir(), "resolv.conf")
	testutil.NoError(t, os.WriteFile(file, []byte("search "+domains+"\n"), 0o600))
	return func(c *Config) { c.Forward.ResolvConf = file }
}

// result is the data of the last record, or the rcode.
func result(t *testing.T, s *Server, name, typ string, flags ...string) string {
	t.Helper()
	m := ask(t, s, name, typ, flags...)
	if len(m.Answer) == 0 {
		return dns.RcodeToString[m.Rcode]
	}
	return dns.Field(m.Answer[len(m.Answer)-1], 1)
}

func TestSite_NamesOfTheFirstUpstream(t *testing.T) {
	lan := dnstest.NewUpstream(t, append(siteRecords, "evil.test. 300 CNAME api.cloud.internal.")...)
	s := start(t, sample(), upstreams(lan, dnstest.NewUpstream(t)),
		searching(t, "service.consul corp.example . bad..name"))
	for _, line := range siteRecords {
		f := strings.Fields(line)
		testutil.Equal(t, result(t, s, f[0], f[2]), f[3])
		testutil.Equal(t, result(t, s, f[0], f[2], "tcp"), f[3])
	}
	testutil.Equal(t, result(t, s, "nas", "AAAA"), "NOERROR")
	testutil.Equal(t, ask(t, s, "web.service.consul", "A").Authoritative, true)

	s = start(t, sample(), upstreams(lan), searching(t, "."))
	testutil.Equal(t, result(t, s, "evil.test", "A"), "NOERROR")
}

func TestSite_StrictOptions(t *testing.T) {
	lan := dnstest.NewUpstream(t, siteRecords...)
	s := start(t, sample(), upstreams(lan), searching(t, "corp.local"), func(c *Config) {
		c.Forward.StrictBogusPriv, c.Forward.StrictDomainNeeded = true, true
		c.Forward.LocalZones, c.Forward.StopRebind = []string{"local"}, forward.RebindPrivate
	})
	for _, line := range siteRecords[:4] {
		f := strings.Fields(line)
		testutil.Equal(t, result(t, s, f[0], f[2]), "NXDOMAIN")
	}
	testutil.Equal(t, lan.Queries.Load(), int64(0))
	testutil.Equal(t, result(t, s, "api.cloud.internal", "A"), "NOERROR")
}

func TestSite_CatalogComesFirst(t *testing.T) {
	c := sample()
	s := start(t, c, upstreams(dnstest.NewUpstream(t, siteRecords...)))
	const reverse = "3.0.7.10.in-addr.arpa"
	testutil.Equal(t, result(t, s, "nas", "A"), "10.7.0.3")
	testutil.Equal(t, result(t, s, "later", "A"), "NXDOMAIN")
	testutil.Equal(t, result(t, s, reverse, "PTR"), "nas.")
	c.add("n1", "nas", "10.1.1.1", 80)
	c.add("n1", "later", "10.7.0.3", 80)
	c.add("n1", "instance-data", "10.1.1.2", 80, status("critical"))
	s.CatalogChanged([]berth.Change{{All: true}})
	testutil.Equal(t, result(t, s, "nas", "A"), "10.1.1.1")
	testutil.Equal(t, result(t, s, "later", "A"), "10.7.0.3")
	testutil.Equal(t, result(t, s, reverse, "PTR"), "later.service.dc1.consul.")
	testutil.Equal(t, len(ask(t, s, "instance-data", "A").Answer), 0)
}

func TestSite_SingleLabelTargets(t *testing.T) {
	for _, service := range []string{"files", "nas"} {
		c := sample()
		c.add("n1", service, "nas", 445)
		s := start(t, c, upstreams(dnstest.NewUpstream(t, siteRecords...)))
		testutil.Equal(t, result(t, s, service+".service.consul", "A"), "10.7.0.3")
		testutil.Equal(t, result(t, s, service, "A"), "10.7.0.3")
	}
}

func TestSite_UpstreamFails(t *testing.T) {
	t.Parallel()
	lan := dnstest.NewUpstream(t)
	s := start(t, sample(), upstreams(lan))
	lan.Behave(dnstest.Rcode(dns.RcodeRefused))
	testutil.Equal(t, result(t, s, "nas", "A"), "NXDOMAIN")
	testutil.Equal(t, result(t, s, "nas", "A"), "NXDOMAIN") // the failure is cached
	lan.Behave(dnstest.Silent)
	testutil.Equal(t, result(t, s, "3.0.7.10.in-addr.arpa", "PTR"), "NXDOMAIN")
}

func TestSite_SilentServersArePassedOverUntilTheyReturn(t *testing.T) {
	t.Parallel()
	first := dnstest.NewUpstream(t, "nas. 0 A 10.7.0.1")
	second, third := dnstest.NewUpstream(t), dnstest.NewUpstream(t, "nas. 0 A 10.7.0.3")
	first.Behave(dnstest.Silent)
	second.Behave(dnstest.Silent)
	s := start(t, sample(), upstreams(first, second, third))
	eventuallyResolves(t, s, "nas", "A", "10.7.0.3")

	// It is back, but cannot reach the root.
	first.Behave(func(_ dns.ResponseWriter, r *dns.Msg) bool { return r.Question[0].Name == "." })
	eventuallyResolves(t, s, "nas", "A", "10.7.0.1")
}
