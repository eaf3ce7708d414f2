package dnsproxy

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/wire"
	"berth/internal/problems"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

func TestDomainLoop(t *testing.T) {
	t.Parallel()
	router := dnstest.NewUpstream(t, "nas.my.test. A 192.0.2.1", "other.test. A 192.0.2.2")
	d := newOwnDomain(t)
	router.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		if name := r.Question[0].Name; name == "nas.my.test." || !strings.HasSuffix(name, "my.test.") {
			return false
		}
		raw, _ := r.Pack()
		_, _ = w.Write(d.answerTCP(t.Context(), netip.MustParseAddrPort("127.0.0.9:5353"), raw, d.inProcess))
		return true
	})
	use := func(upstreams ...string) {
		cfg := *d.config.Load()
		cfg.Forward = forward.Config{Upstreams: upstreams, Policy: forward.PolicySequential, Timeout: time.Minute}
		testutil.NoError(t, d.Reload(cfg))
	}
	use(router.Addr)
	testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
		if d.resolver.LoopOf(wire.NewQuery(packed("my.test"), dns.TypeA)) == nil {
			return errors.New("the loop is not known")
		}
		return nil
	})
	d.run(wiki, label(proxied.Partly, leftAlone))
	d.want(wiki, "A", "10.0.0.1")
	d.want("nas.my.test", "A", "192.0.2.1")
	d.want("other.test", "A", "192.0.2.2")
	testutil.Equal(t, len(d.Findings()), 0)
	d.want("www.my.test", "A", "SERVFAIL")
	testutil.Equal(t, len(d.Findings()), 0) // as in 0.5.0
	d.setDomains(withProof)
	d.want("my.test", "A", "SERVFAIL")
	testutil.Equal(t, d.Findings()[0].Kind, problems.KindDomainLoop)

	use(router.Addr, dnstest.NewUpstream(t, "www.my.test. A 192.0.2.3").Addr)
	d.want("www.my.test", "A", "192.0.2.3")
	testutil.Equal(t, len(d.Findings()), 0)
}
