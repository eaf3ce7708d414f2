package install

import (
	"testing"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

func TestPlan_DNSOverTLSGetsALink(t *testing.T) {
	for name, c := range map[string]struct {
		conf, dropIn, resolvectl string
		link                     bool
	}{
		"off":           {"#DNSOverTLS=yes", "", "Global: no\nLink 2 (eth0): no\n", false},
		"opportunistic": {"DNSOverTLS=opportunistic", "", "", true},
		"a drop-in":     {"DNSOverTLS=no", "DNSOverTLS = True", "", true},
		"taken back":    {"DNSOverTLS=yes", "DNSOverTLS=no", "", false},
		"one link":      {"", "", "Global: no\nLink 2 (eth0): yes\n", true},
	} {
		t.Run(name, func(t *testing.T) {
			b := hosttest.New(t)
			hosttest.HostResolved(b)
			b.Write("/etc/systemd/resolved.conf", "[Resolve]\n"+c.conf)
			b.Write("/etc/systemd/resolved.conf.d/tls.conf", "[Resolve]\n"+c.dropIn)
			b.Programs.Reply["resolvectl dnsovertls"] = func([]string) (string, error) { return c.resolvectl, nil }
			r := record.Record{Changes: planned(t, b, Options{})}
			testutil.Equal(t, r.Wrote(hostdns.LinkUnit), c.link)
			testutil.Equal(t, r.Wrote(hostdns.ResolvedDropIn), !c.link)
		})
	}
}
