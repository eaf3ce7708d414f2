package hostdns

import (
	"testing"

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
			b := newBench(t)
			hostResolved(b)
			b.write("/etc/systemd/resolved.conf", "[Resolve]\n"+c.conf)
			b.write("/etc/systemd/resolved.conf.d/tls.conf", "[Resolve]\n"+c.dropIn)
			b.runner.reply["resolvectl dnsovertls"] = func([]string) (string, error) { return c.resolvectl, nil }
			r := record{Changes: planned(t, b, Options{})}
			testutil.Equal(t, r.changes(linkUnit), c.link)
			testutil.Equal(t, r.changes(resolvedDropIn), !c.link)
		})
	}
}
