package dnsproxy

import (
	"fmt"
	"strings"
	"testing"

	"berth"
	"berth/dnsproxy/dnstest"
)

// A client that gets an SRV record uses its port, so there is one only for what the port serves.
func TestNames_HostsSRV(t *testing.T) {
	meta := func(key, value string) func(*berth.HealthEntry) {
		return func(e *berth.HealthEntry) { e.Service.Meta[key] = value }
	}
	inner := func(port string) func(*berth.HealthEntry) { return meta(berth.MetaPort, port) }
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	cases := []struct {
		service string
		port    int
		option  func(*berth.HealthEntry)
		serves  string
	}{
		{"plain", 80, options(), "_http._tcp"},
		{"any", 3000, options(), "_http._tcp"},
		{"tls", 443, options(), "_https._tcp"},
		{"random", 32768, inner("443"), "_https._tcp"},
		{"mapped", 443, inner("9000"), "_https._tcp"},
		{"crossed", 443, inner("80"), ""},
		{"directory", 32769, inner("389"), "_ldap._tcp"},
		{"tagged", 80, tags("http", "https", "ldap", "git"), "_http._tcp _git._tcp"},
		{"secure", 9443, tags("HTTPS"), "_https._tcp"},
		{"http", 443, options(), "_https._tcp"},
		{"ldap", 10389, options(), "_ldap._tcp"},
		{"declared", 8080, meta("protocol", "HTTPS"), "_https._tcp"},
		{"phone", 5060, meta(berth.MetaProto, "udp"), "_sip._udp"},
		{"game", 7777, meta(berth.MetaProto, "udp"), ""},
	}
	for _, x := range cases {
		c.add("n1", x.service, "10.1.1.1", x.port, options(names(x.service+".lan. *."+x.service+".lan."), x.option))
	}
	c.add("n1", "shop", "10.1.1.2", 8080, names("front.lan.=proxy tags.lan."))
	c.add("n1", "proxy", "10.1.1.1", 80)
	c.add("n1", "proxy", "10.1.1.1", 443)
	s := start(t, c, upstreams(dnstest.NewUpstream(t, testSOA, "_ldap._tcp.dc.tags.lan. 600 SRV 0 0 389 dc.lan.")))
	expect := func(name string, port int) {
		t.Helper()
		want := "NOERROR aa\nns " + name + ". 0 SOA ns.consul. hostmaster.consul. 1 3600 600 86400 0"
		if port > 0 {
			want = fmt.Sprintf("NOERROR aa\nan %s. 0 SRV 1 1 %d 0a010101.addr.dc1.consul.\n"+
				"ar 0a010101.addr.dc1.consul. 0 A 10.1.1.1", name, port)
		}
		Case{name, "SRV", want}.check(t, s)
	}
	const queries = "_http._tcp _https._tcp _ldap._tcp _git._tcp _http._udp _sip._tcp _sip._udp"
	for _, x := range cases {
		for prefix := range strings.FieldsSeq(queries) {
			port := 0
			if strings.Contains(x.serves, prefix) {
				port = x.port
			}
			expect(prefix+"."+x.service+".lan", port)
			expect(prefix+".a."+x.service+".lan", port)
		}
	}
	expect("_http._tcp.front.lan", 80)
	expect("_https._tcp.front.lan", 443)
	expect("_ldap._tcp.front.lan", 0)
	// No instance has the tag dc, so the name is not the container's.
	Case{"_ldap._tcp.dc.tags.lan", "SRV", "NOERROR\nan _ldap._tcp.dc.tags.lan. 600 SRV 0 0 389 dc.lan."}.check(t, s)
}
