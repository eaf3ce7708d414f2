package probe

import (
	"strings"
	"testing"

	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/resolvconf"
	"berth/internal/testkit/testutil"
)

func TestResolved_GlobalServersKeepTheirDomains(t *testing.T) {
	all := resolvconf.Parse([]byte("nameserver 10.0.0.2\nnameserver 10.9.9.9\n"))
	b := hosttest.New(t)
	b.Write("/etc/systemd/resolved.conf", "[Resolve]\nDNS=10.0.0.1\n#Domains=~.\n")
	testutil.Equal(t, JoinAddrs(GlobalUpstreams(b.Host, all).Servers), "10.0.0.1 10.0.0.2 10.9.9.9")
	b.Write("/etc/systemd/resolved.conf.d/a.conf", "[Resolve]\nDNS=\nDNS = 10.0.0.2#pi\nDomains=~.\n")
	testutil.Equal(t, JoinAddrs(GlobalUpstreams(b.Host, all).Servers), "10.0.0.2")
}

// An administrator's anchors have replaced the built-in ones, which must not come back.
func TestResolved_OwnTrustAnchors(t *testing.T) {
	for own, builtIn := range map[string]bool{"# none\n": true, "corp.example\n": false} {
		b := hosttest.New(t)
		b.Write("/etc/dnssec-trust-anchors.d/own.negative", own)
		testutil.Equal(t, strings.Contains(NegativeTrustAnchors(b.Host, "consul"), "\nlan\n"), builtIn)
	}
}

func TestResolvedConfAsSaved(t *testing.T) {
	testutil.AsSaved(t, "[Resolve]\n# ours\nDNS = 10.0.0.1\n", func(t *testing.T, saved string) {
		b := hosttest.New(t)
		b.Write("/etc/systemd/resolved.conf", saved)
		testutil.Equal(t, ResolvedSetting(b.Host, "DNS"), []string{"10.0.0.1"})
	})
}
