package hostdns

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestResolved_GlobalServersKeepTheirDomains(t *testing.T) {
	all := parseStub([]byte("nameserver 10.0.0.2\nnameserver 10.9.9.9\n"))
	b := newBench(t)
	b.write("/etc/systemd/resolved.conf", "[Resolve]\nDNS=10.0.0.1\n#Domains=~.\n")
	testutil.Equal(t, joinAddrs(b.globalUpstreams(all).servers), "10.0.0.1 10.0.0.2 10.9.9.9")
	b.write("/etc/systemd/resolved.conf.d/a.conf", "[Resolve]\nDNS=\nDNS = 10.0.0.2#pi\nDomains=~.\n")
	testutil.Equal(t, joinAddrs(b.globalUpstreams(all).servers), "10.0.0.2")
}

// An administrator's anchors have replaced the built-in ones, which must not come back.
func TestResolved_OwnTrustAnchors(t *testing.T) {
	for own, builtIn := range map[string]bool{"# none\n": true, "corp.example\n": false} {
		b := newBench(t)
		b.write("/etc/dnssec-trust-anchors.d/own.negative", own)
		testutil.Equal(t, strings.Contains(b.negativeTrustAnchors("consul"), "\nlan\n"), builtIn)
	}
}
