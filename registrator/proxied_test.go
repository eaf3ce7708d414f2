package registrator_test

import (
	"encoding/json"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/internal/domains"
	"berth/internal/testkit/testutil"
	"berth/registrator"
	"berth/registrator/enginetest"
)

var (
	proxyContainer = enginetest.Container{Name: "proxy", Image: "traefik:v3", Labels: map[string]string{"SERVICE_IGNORE": "true"},
		Ports: map[string][]enginetest.Binding{"443/tcp": {{HostIP: "0.0.0.0", HostPort: "443"}}}}
	wikiContainer = enginetest.Container{Name: "wiki", Image: "wiki", Labels: map[string]string{
		"traefik.http.routers.wiki.rule":              "Host(`wiki.example.com`, `wiki.example.org`) && PathPrefix(`/secret`)",
		"traefik.http.middlewares.in.basicauth.users": "me:secret",
	}}
	proxiedDomain = []domains.Domain{{Name: "example.com", ProxyLabels: true}, {Name: "example.org"}}
)

// wantName checks the report of the container wiki after a pause: its status, and why that is not passing.
func (h *harness) wantName(pause time.Duration, want string) {
	h.t.Helper()
	h.pass(pause)
	var got []string
	for _, p := range h.explain("wiki").Ports {
		got = append(got, p.Service, p.Address, p.Status, p.Detail)
	}
	testutil.Equal(h.t, strings.TrimSpace(strings.Join(got, " ")), "wiki.example.com 192.0.2.10:443 "+want)
}

func TestProxied_FollowsContainerAndProxy(t *testing.T) {
	config := func(c *registrator.Config) {
		c.Explicit, c.Domains = true, func() ([]domains.Domain, bool) { return proxiedDomain, true }
	}
	bubble(t, nil, config, func(t *testing.T, h *harness) {
		proxy, wiki := h.eng.Run(proxyContainer), h.eng.Run(wikiContainer)
		warmsUp := func() {
			t.Helper()
			h.wantName(2*time.Second, "critical starting")
			h.wantName(2*time.Second, "passing")
		}
		warmsUp()
		if r := h.explain("wiki"); r.Reason != "" || len(r.Dropped)+len(r.Hints) > 0 {
			t.Errorf("the report complains: %+v", r)
		}
		h.eng.Pause(proxy)
		h.wantName(time.Second, "critical container proxy: paused")
		h.eng.Unpause(proxy)
		warmsUp()
		h.eng.SetHealth(proxy, "unhealthy", "")
		h.wantName(time.Second, "critical container proxy: unhealthy")
		h.eng.SetHealth(proxy, "healthy", "")
		warmsUp()
		h.eng.SetHealth(wiki, "unhealthy", "")
		h.wantName(time.Minute, "critical unhealthy")
		h.eng.SetHealth(wiki, "healthy", "")
		warmsUp()
		h.eng.Kill(proxy, 15)
		h.wantName(time.Second, "critical container proxy: stopping")
		h.eng.Die(proxy, 0, false)
		h.wantName(time.Second, "critical container proxy: exited")
		h.eng.Stop(wiki)
		h.pass(time.Minute)
		h.want("after the stop")
	})
}

type sinkFunc func([]berth.ServiceDefinition)

func (f sinkFunc) Replace(_ string, defs []berth.ServiceDefinition) error { f(defs); return nil }

func TestProxied_RestartWithoutCatalogChangesNothing(t *testing.T) {
	dir := t.TempDir()
	var restarted, known atomic.Bool
	var last atomic.Value
	config := func(c *registrator.Config) {
		c.DataDir = dir
		c.Domains = func() ([]domains.Domain, bool) {
			if restarted.Load() {
				return nil, known.Load()
			}
			return proxiedDomain, true
		}
		c.Sink = sinkFunc(func(defs []berth.ServiceDefinition) {
			text, _ := json.Marshal(defs)
			before := last.Swap(string(text))
			if restarted.Load() && !known.Load() && before != string(text) || strings.Contains(string(text), "secret") {
				t.Errorf("got %s\nafter %s", text, before)
			}
		})
	}
	bubble(t, nil, config, func(t *testing.T, h *harness) {
		h.eng.Run(wikiContainer)
		h.eng.Run(proxyContainer)
		h.wantName(time.Minute, "passing")
		h.end()
		restarted.Store(true)
		h = startHarness(t, h.eng, config)
		defer h.end()
		h.wantName(time.Minute, "passing")
		known.Store(true) // the domain was removed meanwhile
		h.pass(6 * time.Second)
		testutil.Equal(t, last.Load().(string), "[]")
	})
}

func TestProxied_DomainRemovedWhileTheAgentWasStopped(t *testing.T) {
	dir := t.TempDir()
	config := func(list []domains.Domain) func(*registrator.Config) {
		return func(c *registrator.Config) {
			c.DataDir, c.Domains = dir, func() ([]domains.Domain, bool) { return list, true }
		}
	}
	bubble(t, nil, config(proxiedDomain), func(t *testing.T, h *harness) {
		h.eng.Run(wikiContainer)
		h.eng.Run(proxyContainer)
		h.wantName(time.Minute, "passing")
		h.end()
		h = startHarness(t, h.eng, config(nil))
		defer h.end()
		h.pass(time.Second)
		h.want("after the first pass")
	})
}
