package dnslisten

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"berth/daemon/options"
	"berth/dnsproxy"
	"berth/dnsproxy/dnstest"
	"berth/internal/datadir"
	"berth/internal/host/sdnotify"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

func newListeners(t *testing.T) *Listeners {
	dir := t.TempDir()
	return &Listeners{
		Log: testutil.Logger(t), Options: new(options.Config),
		StandbySocket: filepath.Join(dir, "none"), StandbyRules: datadir.Standby.In(dir),
	}
}

func TestForward_ResolvesOutsideNamesWithoutACatalog(t *testing.T) {
	t.Parallel()
	l, addr := newListeners(t), fmt.Sprint("127.0.0.1:", testutil.FreePort(t))
	c := dnsproxy.Config{Logger: l.Log, Addrs: []string{addr}}
	c.Forward.Upstreams = []string{dnstest.NewUpstream(t, "example.com. 60 A 192.0.2.1").Addr}
	stop, err := l.Forward(t.Context(), c)
	testutil.NoError(t, err)
	client := dns.Client{Timeout: 30 * time.Second}
	for name, want := range map[string]int{"example.com.": dns.RcodeSuccess, "web.service.consul.": dns.RcodeServerFailure} {
		response, _, err := client.Exchange(new(dns.Msg).SetQuestion(name, dns.TypeA), addr)
		testutil.NoError(t, err)
		testutil.Equal(t, response.Rcode, want)
	}
	testutil.NoError(t, stop())
}

func TestRelease_KeepsOnlyTheSocketsThatSystemdHolds(t *testing.T) {
	for fds, kept := range map[*sdnotify.FDStore]int{nil: 0, new(sdnotify.FDStore): 1} {
		l := newListeners(t)
		l.InUnit, l.FDs = true, fds
		testutil.Equal(t, l.HasStandby(), false)
		l.Options.Addrs.DNS = []string{"127.0.0.1:53"} // nothing binds it
		store := l.socketStore()
		c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		testutil.NoError(t, err)
		testutil.NoError(t, errors.Join(store.Add("addr", []syscall.Conn{c}), c.Close()))
		l.Release(false)
		testutil.Equal(t, []any{len(store.Names()), l.Link() == nil}, []any{kept, true})
		testutil.NoError(t, store.Remove("addr"))
	}
}

func TestFindings_ExplainAMissingDefaultListener(t *testing.T) {
	l := newListeners(t)
	l.GuardPort53("")
	testutil.Equal(t, []any{len(l.Findings(nil)), l.ServesHost()}, []any{0, false})
	l.Options.Addrs.DNSOptional = []string{"127.0.0.1:53"}
	l.GuardPort53("")
	testutil.Equal(t, []any{len(l.Findings([]string{"127.0.0.1:53"})), l.ServesHost()}, []any{0, true})
	testutil.Equal(t, l.Findings(nil), []problems.Finding{port53Failed})
	l.Options.Addrs.DNSDenied = true
	testutil.Equal(t, l.Findings(nil), []problems.Finding{port53Denied})
}
