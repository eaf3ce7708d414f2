package browser

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/miekg/dns"

	"berth/dnsproxy/dnstest"
	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

// behindCDN returns the address of an upstream that has an address and an HTTPS record for every name.
func behindCDN(t *testing.T) string {
	u := dnstest.NewUpstream(t)
	u.Behave(func(w dns.ResponseWriter, query *dns.Msg) bool {
		m, q := new(dns.Msg).SetReply(query), query.Question[0]
		m.RecursionAvailable = true
		if data, ok := map[uint16]string{dns.TypeA: "A 127.0.0.1", dns.TypeHTTPS: "HTTPS 1 . alpn=h2"}[q.Qtype]; ok {
			rr, _ := dns.NewRR(q.Name + " 300 " + data) // the text is valid
			m.Answer = []dns.RR{rr}
		}
		_ = w.WriteMsg(m)
		return true
	})
	return u.Addr
}

// withLocalResolver starts a Chromium whose resolv.conf names 127.0.0.1.
func withLocalResolver(t *testing.T) context.Context {
	dir := t.TempDir()
	conf, wrapper := filepath.Join(dir, "resolv.conf"), filepath.Join(dir, "chromium")
	script := fmt.Sprintf(`#!/bin/sh
exec unshare -m sh -c 'mount --bind "$0" /etc/resolv.conf && exec "$@"' '%s' '%s' "$@"
`, conf, chromiumPath)
	testutil.NoError(t, os.WriteFile(conf, []byte("nameserver 127.0.0.1\n"), 0o644))
	testutil.NoError(t, os.WriteFile(wrapper, []byte(script), 0o755))
	// By default Chromium waits for an HTTPS record only 50 ms longer than for the address, which a busy machine may miss.
	patient := "UseDnsHttpsSvcb:UseDnsHttpsSvcbInsecureExtraTimeMin/10s/UseDnsHttpsSvcbInsecureExtraTimeMax/10s"
	ctx, kill, err := startChromium(chromedp.ExecPath(wrapper), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("enable-features", "AsyncDns,"+patient))
	t.Cleanup(kill)
	testutil.NoError(t, err)
	return ctx
}

// The network namespace gives the agent port 53, and keeps Chromium's own requests on this machine.
func TestPublicHTTPSRecord(t *testing.T) {
	t.Parallel()
	testutil.Offline(t, func(t *testing.T) {
		shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.WriteString(w, "Welcome to "+r.Host)
		}))
		defer shop.Close()
		port := fmt.Sprint(shop.Listener.Addr().(*net.TCPAddr).Port)
		a := startServer(t, "host-1", "", "-dns-port", "53", "-config", fmt.Sprintf(
			`{recursors: [%q], dns_config: {stop_rebind: "off", static: {hosts: {nas.example.org: [127.0.0.1]}}}}`, behindCDN(t)))
		for _, command := range []string{
			"domain add -http-addr URL example.com",
			"services register -http-addr URL -name shop -address 127.0.0.1 -hosts shop.example.com -port " + port,
		} {
			args := strings.Fields(strings.Replace(command, "URL", a.url, 1))
			if out, err := exec.Command(testagent.Binary(), args...).CombinedOutput(); err != nil {
				t.Fatalf("berth %s: %v\n%s", command, err, out)
			}
		}
		testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
			if out, err := a.try("GET", "/v1/agent/resolve?why&name=shop.example.com", nil); !strings.Contains(out, `"host-name"`) {
				return fmt.Errorf("the service lacks its name: %s (%v)", out, err)
			}
			return nil
		})

		p := &page{t: t, ctx: withLocalResolver(t)}
		ctx, cancel := context.WithTimeout(p.ctx, soon)
		defer cancel()
		err := chromedp.Do(ctx, chromedp.Navigate("http://www.example.com:"+port))
		if !strings.Contains(fmt.Sprint(err), "ERR_SSL_PROTOCOL_ERROR") {
			t.Fatalf("Chromium has not changed to TLS for a name that keeps its public record: %v", err)
		}
		for _, name := range []string{"shop.example.com", "nas.example.org"} {
			p.visit("http://" + name + ":" + port)
			p.says("Welcome to " + name)
		}
	})
}
