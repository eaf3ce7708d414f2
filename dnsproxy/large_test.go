package dnsproxy

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// numbered repeats a line, which may use %[1]s for an address and %[2]d for a number.
func numbered(n int, line string) string {
	var sb strings.Builder
	for i := range n {
		fmt.Fprintf(&sb, line+"\n", fmt.Sprintf("10.%d.%d.%d", i>>16, i>>8&255, i&255), i)
	}
	return sb.String()
}

func withHostsFile(t testing.TB, text string) func(*Config) {
	path := filepath.Join(t.TempDir(), "hosts")
	testutil.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return func(c *Config) { c.Static.HostsFiles = []string{path} }
}

// A name with more addresses than a message holds is answered from a sample of all of them.
func TestStatic_MoreAddressesThanAMessageHolds(t *testing.T) {
	const n = 3 * response.MaxRecords
	for source, config := range map[string]func(*Config){
		"hosts file": withHostsFile(t, numbered(n, "%[1]s big.lan")+"10.0.0.1 BIG.lan\nfd00::1 big.lan"),
		"address":    withDnsmasq(t, numbered(n, "address=/big.lan/%[1]s")+"address=/big.lan/fd00::1"),
		"host-record": withDnsmasq(t, numbered(n, "host-record=big.lan,%[1]s")+
			"host-record=big.lan,fd00::1\nhost-record=big.lan,fd00::1"),
	} {
		s := start(t, sample(), config)
		name, _ := wire.PackName("big.lan")
		a := s.resolver.Resolve(s.resolver.Settings(), wire.NewQuery(name, dns.TypeA)).Response()
		testutil.Equal(t, a.Count(), response.MaxRecords)
		seen, highest := map[string]bool{}, netip.Addr{}
		for _, rr := range ask(t, s, "big.lan", "A", "tcp").Answer {
			ip := netip.MustParseAddr(rr.(*dns.A).A.String())
			if seen[ip.String()] = true; highest.Less(ip) {
				highest = ip
			}
		}
		if len(seen) != 4094 || highest.As4()[2] < n>>8-1 {
			t.Errorf("%s: %d addresses, up to %s", source, len(seen), highest)
		}
		testutil.Equal(t, len(ask(t, s, "big.lan", "AAAA").Answer), 1)
	}
}

func TestDnsmasq_GlueIsBounded(t *testing.T) {
	s := start(t, sample(), withDnsmasq(t, numbered(resolve.MaxGlue+1, "host-record=big.lan,%[1]s")+"srv-host=_a._tcp.lan,big.lan"))
	extra := ask(t, s, "_a._tcp.lan", "SRV", "tcp").Extra
	testutil.Equal(t, strings.Count(fmt.Sprint(extra), "\tA\t"), resolve.MaxGlue)
}

// BenchmarkLoad shows that ten times the lines take about ten times as long, whatever they share.
func BenchmarkLoad(b *testing.B) {
	for _, line := range []string{
		"%[1]s one.lan", "10.0.0.1 n%[2]d.lan", "%[1]s n%[2]d.lan",
		"address=/one.lan/%[1]s", "address=/n%[2]d.lan/#", "host-record=one.lan,%[1]s",
		"srv-host=_a._tcp.lan,n%[2]d.lan", "txt-record=one.lan,%[2]d", "ptr-record=one.lan,n%[2]d",
		"cname=n%[2]d.lan,one.lan", "server=/n%[2]d.lan/192.0.2.1",
	} {
		for _, n := range []int{20_000, 200_000} {
			b.Run(fmt.Sprint(line, " x", n), func(b *testing.B) {
				with, text := withHostsFile, numbered(n, line)
				if strings.Contains(line, "=") {
					with = withDnsmasq
				}
				s := newHandler(b, sample(), "one.lan.", dns.TypeA, false).s
				for b.Loop() {
					cfg := *s.config.Load()
					with(b, text)(&cfg)
					testutil.NoError(b, s.Reload(cfg))
				}
			})
		}
	}
}
