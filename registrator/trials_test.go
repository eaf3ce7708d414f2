package registrator_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"berth"
	"berth/internal/choice"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

const (
	wikiName  = "wiki.example.com"
	wikiRule  = "traefik.http.routers.w.rule=Host(`" + wikiName + "`)"
	usualPort = "192.0.2.10:443"
	taken     = "https://" + usualPort + " taken"
)

// proofHost is a host whose ports lead to simulated proxies.
type proofHost struct {
	*harness
	dir      string
	cert     atomic.Pointer[tls.Certificate]
	routes   sync.Map     // by address, the path that it serves of wikiName
	requests atomic.Int64 // counts connections
	visits   atomic.Int64 // counts the requests for wikiName
	status   atomic.Int64 // if set, it is that of all responses
	own      atomic.Int64 // if set, it is the application's status
	hangs    atomic.Value // the beginning of the names that get no response, beside hangs-

	booting, public, noProof, noCatalog atomic.Bool
}

func withProofs(t *testing.T, test func(*proofHost)) {
	h := &proofHost{dir: t.TempDir()}
	h.routes.Store(usualPort, "/")
	bubble(t, nil, h.configure, func(_ *testing.T, first *harness) {
		h.harness = first
		defer func() { h.end() }()
		h.certify(90 * 24 * time.Hour)
		test(h)
	})
}

// certify gives the proxies a new certificate.
func (h *proofHost) certify(life time.Duration) {
	public, key, err := ed25519.GenerateKey(nil)
	testutil.NoError(h.t, err)
	template := &x509.Certificate{DNSNames: []string{wikiName}, NotBefore: time.Now(), NotAfter: time.Now().Add(life)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	testutil.NoError(h.t, err)
	h.cert.Store(&tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key})
}

func (h *proofHost) configure(c *registrator.Config) {
	c.Explicit, c.DataDir, c.Probe, c.TraefikService = true, h.dir, h.dial, "central"
	c.ServedElsewhere = func(context.Context, string) (bool, error) { return h.public.Load(), nil }
	c.Domains = func() ([]domains.Domain, bool) {
		if h.noCatalog.Load() {
			return nil, false
		}
		return []domains.Domain{{Name: "example.com", ProxyLabels: true, Proof: !h.noProof.Load()}}, true
	}
}

func (h *proofHost) dial(_ context.Context, _, addr string) (net.Conn, error) {
	h.requests.Add(1)
	path, listens := h.routes.Load(addr)
	if !listens {
		return nil, syscall.ECONNREFUSED
	}
	client, server := net.Pipe()
	go func() {
		defer func() { _ = server.Close() }()
		conn := tls.Server(server, &tls.Config{Certificates: []tls.Certificate{*h.cert.Load()}})
		status := http.StatusNotFound
		r, err := http.ReadRequest(bufio.NewReader(conn))
		hangs, more := h.hangs.Load().(string)
		if err == nil && (strings.HasPrefix(r.Host, "hangs-") || (more && strings.HasPrefix(r.Host, hangs))) {
			_, _ = io.Copy(io.Discard, conn)
		}
		if err == nil && r.Host == wikiName {
			h.visits.Add(1)
		}
		if err == nil && r.Host == wikiName && r.URL.Path == path {
			status = cmp.Or(int(h.own.Load()), http.StatusOK)
			if h.booting.Load() {
				status = http.StatusBadGateway
			}
		}
		_, _ = fmt.Fprintf(conn, "HTTP/1.1 %d \r\nContent-Length: 0\r\n\r\n", cmp.Or(int(h.status.Load()), status))
	}()
	return client, nil
}

func (h *proofHost) proxy(name, ip, port string) string {
	return h.eng.Run(enginetest.Container{Name: name, Image: "traefik:v3",
		Ports: map[string][]enginetest.Binding{"443/tcp": {{HostIP: ip, HostPort: port}}}})
}

func (h *proofHost) app(name string, labels ...string) string {
	return h.web(name, "8080", func(c *enginetest.Container) {
		clear(c.Labels)
		for _, label := range labels {
			key, value, _ := strings.Cut(label, "=")
			c.Labels[key] = value
		}
	})
}

func (h *proofHost) restart(reboot bool) {
	h.end()
	if file := filepath.Join(h.dir, "docker.json"); reboot {
		saved, err := os.ReadFile(file)
		testutil.NoError(h.t, err)
		testutil.NoError(h.t, os.Remove(file+".sum"))
		testutil.NoError(h.t, os.WriteFile(file, bytes.Replace(saved, []byte(`"BootID":"`), []byte(`"BootID":"x`), 1), 0o600))
	}
	h.harness = startHarness(h.t, h.eng, h.configure)
}

func (h *proofHost) definition(id string) berth.ServiceDefinition {
	h.rec.mu.Lock()
	defer h.rec.mu.Unlock()
	return h.rec.last[realNode+":"+id]
}

// is checks the name of the container wiki after a pause: its URL, its proof, and its health by the passive checks.
func (h *proofHost) is(pause time.Duration, want string) {
	h.t.Helper()
	h.pass(pause)
	def := h.definition("wiki:" + wikiName)
	e := &berth.HealthEntry{Node: &berth.Node{}, Service: &berth.ServiceInstance{ID: def.ID, Meta: def.Meta}}
	for _, c := range def.Checks {
		if c.Passive {
			e.Checks = append(e.Checks, &berth.Check{CheckID: c.ID, Status: c.Status})
		}
	}
	got := fmt.Sprintf("%s://%s:%d %s", def.Meta[proxied.MetaScheme], def.Address, def.Port, cmp.Or(proxied.ProofOf(def.Meta), "taken"))
	got += map[choice.Health]string{choice.Held: ", held", choice.Unhealthy: ", critical"}[choice.Rules{}.Health(e)]
	testutil.Equal(h.t, got, want)
	testutil.Equal(h.t, e.Service.HasDNSName(wikiName+"."), !proxied.Proposes(def.Meta))
}

func TestProof_BacksOffUntilItSucceeds(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		h.routes.Store(usualPort, "none")
		proxy, wiki := h.proxy("proxy", "0.0.0.0", "443"), h.app("wiki", wikiRule)
		h.is(2*time.Second, "https://"+usualPort+" pending, critical")
		h.is(time.Hour, "https://"+usualPort+" unserved")
		if n := h.requests.Swap(0); n > 50 {
			h.t.Errorf("%d requests in an hour", n)
		}
		h.eng.Stop(wiki)
		h.pass(time.Hour)
		testutil.Equal(h.t, h.requests.Load(), int64(0))
		h.eng.Start(wiki)
		h.pass(time.Hour)
		h.routes.Store(usualPort, "/")
		h.reg.Refresh()
		h.is(time.Second, taken)

		h.requests.Store(0)
		h.eng.Stop(proxy)
		h.is(time.Second, taken+", critical")
		h.pass(2 * time.Hour)
		testutil.Equal(h.t, h.requests.Load(), int64(0))
		h.eng.Start(proxy)
		h.is(time.Minute, taken)
		h.noCatalog.Store(true)
		h.restart(false)
		h.is(0, taken)
		h.noCatalog.Store(false)
		h.is(time.Hour, taken)
	})
}

func TestProof_FollowsTheProxyThatServes(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		h.routes.Store(usualPort, "none")
		h.routes.Store("192.0.2.11:443", "/")
		h.proxy("a", "192.0.2.10", "443")
		b := h.proxy("b", "192.0.2.11", "443")
		h.app("wiki", wikiRule)
		h.is(4*time.Second, "https://192.0.2.11:443 taken")
		h.eng.Stop(b)
		h.eng.Remove(b)
		h.is(time.Second, "https://192.0.2.11:443 taken, critical")
		h.routes.Store("192.0.2.10:449", "/")
		h.proxy("b", "0.0.0.0", "449")
		h.is(time.Minute, "https://192.0.2.10:449 partly")
		h.noCatalog.Store(true)
		h.restart(false)
		h.is(time.Minute, "https://192.0.2.10:449 partly")
	})
}

func TestProof_ANameThatIsLeftAloneHasNoChecksOfAProxy(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		h.eng.SetHealth(h.proxy("proxy", "0.0.0.0", "443"), "unhealthy", "")
		h.app("wiki", wikiRule)
		h.is(time.Minute, "https://"+usualPort+" unserved, critical")
		h.public.Store(true)
		h.is(time.Minute, "https://"+usualPort+" unserved")
		checks := h.definition("wiki:" + wikiName).Checks
		testutil.Equal(h.t, slices.ContainsFunc(checks, func(c *berth.CheckDefinition) bool { return !c.Passive }), false)
	})
}

func TestProof_TurnedOffAndOn(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		h.routes.Clear()
		h.proxy("proxy", "0.0.0.0", "443")
		h.app("wiki", wikiRule)
		for range 2 {
			h.is(time.Minute, "https://"+usualPort+" unserved")
			h.noProof.Store(true)
			h.is(time.Minute, taken)
			h.requests.Store(0)
			h.is(time.Hour, taken)
			testutil.Equal(h.t, h.requests.Load(), int64(0))
			h.noProof.Store(false)
		}
	})
}

func TestProof_APathWaitsForTheRootBeforeItLeavesTheCentralProxy(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		central := func() bool { return strings.Contains(h.definition("wiki:80").Meta[berth.MetaNames], "=central") }
		h.routes.Store(usualPort, "/api")
		h.proxy("proxy", "0.0.0.0", "443")
		h.app("wiki", wikiRule+" && PathPrefix(`/api`)", "SERVICE_NAME=wiki")
		h.pass(2 * time.Second)
		root := h.app("root", wikiRule)
		h.is(2*time.Second, "https://"+usualPort+" pending")
		h.is(time.Minute, "https://"+usualPort+" unserved")
		testutil.Equal(h.t, central(), true)
		h.eng.Stop(root)
		h.is(time.Second, taken)
		testutil.Equal(h.t, central(), false)
	})
}

func TestProof_AGuardedPathDoesNotCostTheName(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		h.public.Store(true)
		h.proxy("proxy", "0.0.0.0", "443")
		h.routes.Store(usualPort, "/api")
		h.app("wiki", wikiRule+" && PathPrefix(`/api`)")
		h.app("metrics", wikiRule+" && PathPrefix(`/metrics`)")
		h.is(time.Minute, taken)
		testutil.Equal(h.t, proxied.LeftAlone(h.definition("metrics:"+wikiName).Meta), true) // so DNS never falls back on it
	})
}

func TestProof_WaitsForASlowStart(t *testing.T) {
	for took, meanwhile := range map[time.Duration]string{time.Minute: " pending, critical", time.Hour: " unserved"} {
		withProofs(t, func(h *proofHost) {
			h.booting.Store(true)
			h.proxy("proxy", "0.0.0.0", "443")
			h.app("wiki", wikiRule)
			h.is(took, "https://"+usualPort+meanwhile)
			h.booting.Store(false)
			h.is(took/6, taken)
		})
	}
}

func TestProof_AProxysRestartDuringAStartDecidesNothing(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		const waits = "https://" + usualPort + " pending, critical"
		proxy := h.proxy("proxy", "0.0.0.0", "443")
		h.app("wiki", wikiRule)
		h.pass(time.Second)
		h.routes.Clear()
		h.eng.Kill(proxy, 15)
		h.is(5*time.Second, waits)
		h.eng.Die(proxy, 0, false)
		h.is(10*time.Second, waits)
		h.eng.Start(proxy)
		h.is(10*time.Second, waits)
		h.routes.Store(usualPort, "/")
		h.is(5*time.Second, taken)
	})
}

func TestProof_ARecreatedProxyGetsTimeToLoadItsRoutes(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		proxy := h.proxy("proxy", "0.0.0.0", "443")
		h.app("wiki", wikiRule)
		h.is(time.Hour, taken)
		h.eng.Stop(proxy)
		h.eng.Remove(proxy)
		h.routes.Store(usualPort, "none")
		h.proxy("proxy", "0.0.0.0", "443")
		h.is(8*time.Second, taken+", critical")
		h.routes.Store(usualPort, "/")
		h.is(4*time.Second, taken)
	})
}

func TestProof_OutlastsAShutdown(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		proxy, wiki := h.proxy("proxy", "0.0.0.0", "443"), h.app("wiki", wikiRule)
		h.is(time.Minute, taken)
		h.requests.Store(0)
		h.eng.Stop(wiki)
		h.eng.Stop(proxy)
		h.pass(time.Minute)
		h.restart(true)
		h.eng.Start(wiki)
		h.pass(time.Minute)
		testutil.Equal(h.t, h.requests.Load(), int64(0))
		h.routes.Store(usualPort, "none") // so only the saved proof can give it the name
		h.eng.Start(proxy)
		h.is(20*time.Second, taken)
	})
}

func TestRouted_AStoppedContainerThatARequestWakes(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		proxy, wiki := h.proxy("proxy", "0.0.0.0", "443"), h.app("wiki", wikiRule, "traefik.docker.allowNonRunning=true")
		h.is(time.Minute, taken)
		h.requests.Store(0)
		h.eng.Kill(wiki, 15)
		h.is(time.Second, taken+", held")
		h.eng.Die(wiki, 1, false)
		h.is(time.Hour, taken+", held")
		for _, reboot := range []bool{false, true} {
			h.restart(reboot)
			h.is(time.Minute, taken+", held")
			testutil.Equal(h.t, len(h.reg.Crashes()), 0)
		}
		h.eng.Pause(proxy)
		h.is(time.Second, taken+", critical")
		h.eng.Unpause(proxy)
		h.is(time.Minute, taken+", held")
		h.eng.Start(wiki)
		h.is(time.Second, taken)
		testutil.Equal(h.t, h.requests.Load(), int64(0))
		h.eng.Stop(wiki)
		h.is(time.Second, taken+", held")
		h.eng.Remove(wiki)
		h.pass(time.Second)
		h.want("after the removal")
	})
}

func TestRouted_AnUnhealthyContainer(t *testing.T) {
	for label, want := range map[string]string{"caddy=" + wikiName: taken + ", held", wikiRule: "https://" + usualPort + " pending, critical"} {
		withProofs(t, func(h *proofHost) {
			h.proxy("proxy", "0.0.0.0", "443")
			h.eng.SetHealth(h.app("wiki", label), "unhealthy", "")
			h.is(time.Minute, want)
		})
	}
}

func TestProof_NamesThatHangDoNotDelayANewOne(t *testing.T) {
	withProofs(t, func(h *proofHost) {
		h.proxy("proxy", "0.0.0.0", "443")
		for i := range 100 {
			h.app(fmt.Sprint("hangs-", i), fmt.Sprintf("caddy=hangs-%d.example.com", i))
		}
		h.pass(2 * time.Minute)
		for range 3 {
			wiki := h.app("wiki", wikiRule)
			h.is(4*time.Second, taken)
			h.eng.Stop(wiki)
			h.eng.Remove(wiki)
		}
	})
}
