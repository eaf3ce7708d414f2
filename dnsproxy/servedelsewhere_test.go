package dnsproxy

import (
	"testing"

	"berth/dnsproxy/dnstest"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

func TestServedElsewhere(t *testing.T) {
	u := dnstest.NewUpstream(t, testSOA, wiki+". AAAA 2001:db8::1", "berth-probe.public.my.test. A 192.0.2.1")
	d := newOwnDomain(t, upstreams(u))
	d.run("git", options(names("git.my.test. *.apps.my.test."), unhealthy))
	for name, want := range map[string]bool{"wiki": true, "new": false, "*.new": false, "*.public": true, "a.apps": true} {
		for _, proof := range []proxied.Proof{proxied.Partly, proxied.Served, proxied.Pending} {
			d.run(name+".my.test", label(proof))
			if got, err := d.ServedElsewhere(t.Context(), name+".my.test"); got != want || err != nil {
				t.Errorf("%s with proof %q: %v, %v", name, proof, got, err)
			}
		}
	}
	u.Behave(dnstest.Rcode(dns.RcodeRefused))
	d.run("git.my.test", label(proxied.Partly))
	claimed, _ := d.ServedElsewhere(t.Context(), "git.my.test")
	testutil.Equal(t, claimed, true)
	_, err := d.ServedElsewhere(t.Context(), "other.my.test")
	testutil.Equal(t, err != nil, true)
}
