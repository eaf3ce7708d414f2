package dnsproxy

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// company is a host whose resolv.conf has the company's server, 30 ms away, and then a near public
// one. That has another address for names with "split", and denies the rest.
type company struct {
	*Server
	first, public *dnstest.Upstream
}

var companyServer = answerAll(insideIP, 30*time.Millisecond)

func newCompany(t *testing.T, subnet int, lines string, change ...func(*Config)) company {
	c := company{first: dnstest.NewUpstream(t), public: dnstest.NewUpstream(t, testSOA)}
	c.first.Behave(companyServer)
	c.public.Behave(forNames("split", answerAll(outsideIP, 0), nil))
	c.Server = start(t, sample(), append(change, resolvConf(t, subnet, lines, c.first, c.public))...)
	return c
}

// expect asks for the names at the same time.
func (c company) expect(t *testing.T, want string, names ...string) {
	t.Helper()
	var clients sync.WaitGroup
	for _, name := range names {
		clients.Go(func() {
			if got := result(t, c.Server, name, "A"); got != want {
				t.Errorf("%s is %s, want %s", name, got, want)
			}
		})
	}
	clients.Wait()
}

var orderCases = map[string]func(t *testing.T, subnet int){
	"the first server is slower": func(t *testing.T, subnet int) {
		c := newCompany(t, subnet, "")
		for i := range 10 {
			c.expect(t, insideIP, fmt.Sprintf("n%d.test", i), fmt.Sprintf("split%d.test", i))
		}
	},
	"slow names": func(t *testing.T, subnet int) {
		c := newCompany(t, subnet, "search corp.test")
		c.first.Behave(forNames("slow", answerAll(insideIP, 1500*time.Millisecond), companyServer))
		c.expect(t, insideIP, "slow.test", "slow-split.test", "slow.corp.test")
		c.expect(t, insideIP, "next.test", "split.test", "next.corp.test")
	},
	"a name that the first server never answers": func(t *testing.T, subnet int) {
		c := newCompany(t, subnet, "", func(c *Config) { c.Forward.Timeout = 2 * time.Second })
		c.first.Behave(forNames("lost", dnstest.Silent, companyServer))
		c.expect(t, outsideIP, "lost-split.test")
		eventuallyResolves(t, c.Server, "next.test", "A", insideIP)
	},
	"errors": func(t *testing.T, subnet int) {
		c := newCompany(t, subnet, "")
		c.first.Behave(dnstest.Rcode(dns.RcodeServerFailure))
		c.expect(t, "NXDOMAIN", "a.test", "b.test", "c.test")
		c.expect(t, outsideIP, "split.test")
		c.first.Behave(companyServer)
		c.expect(t, insideIP, "a.test", "new.test", "split.test")
	},
	"a first server without recursion": func(t *testing.T, subnet int) {
		c := newCompany(t, subnet, "")
		c.first.Behave(forNames("split", dnstest.Rcode(dns.RcodeSuccess), companyServer)) // neither AA nor RA
		c.expect(t, outsideIP, "split.test")
	},
	"an outage": func(t *testing.T, subnet int) {
		c := newCompany(t, subnet, "", func(c *Config) { c.Forward.Timeout = 2 * time.Second })
		c.first.Behave(dnstest.Silent)
		c.expect(t, "NXDOMAIN", "a.test", "b.test")
		c.expect(t, outsideIP, "split.test")
		c.first.Behave(answerAll(insideIP, 0))
		for _, name := range []string{"a.test", "split.test"} { // the public server's TTLs are minutes
			eventuallyResolves(t, c.Server, name, "A", insideIP)
		}
	},
	"a configured strategy": func(t *testing.T, subnet int) {
		c := newCompany(t, subnet, "", func(c *Config) { c.Forward.Policy = forward.PolicyFastest })
		result(t, c.Server, "a.test", "A")
		c.expect(t, outsideIP, "split.test")
	},
	"recursors": func(t *testing.T, _ int) {
		far, near := dnstest.NewUpstream(t), dnstest.NewUpstream(t)
		far.Behave(companyServer)
		near.Behave(answerAll(outsideIP, 0))
		s := start(t, sample(), upstreams(far, near))
		result(t, s, "a.test", "A")
		testutil.Equal(t, result(t, s, "b.test", "A"), outsideIP)
	},
}

func TestTwin_ResolvConfKeepsItsOrder(t *testing.T) {
	t.Parallel()
	testutil.Offline(t, func(t *testing.T) {
		subnet := 0
		for name, check := range orderCases {
			subnet++
			own := subnet
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				check(t, own)
			})
		}
	})
}
