package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"

	"berth"
	"berth/httpapi"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

// eachRoute calls f for each method of each row of the table, with each of the names that may follow its path.
func eachRoute(names []string, f func(route httpapi.Endpoint, method, path string)) {
	for _, route := range httpapi.Endpoints() {
		for method := range strings.SplitSeq(route.Methods, ",") {
			if !strings.HasSuffix(route.Path, "/") {
				f(route, method, route.Path)
				continue
			}
			for _, name := range names {
				f(route, method, route.Path+name)
			}
		}
	}
}

// twoContainers are one of the service vault, with all that a token may not see, and one of web.
type twoContainers struct{ explainer }

func (twoContainers) Explain(string) []berth.ContainerReport {
	return []berth.ContainerReport{
		{Name: "secret-container", Image: "secret-image", Ports: []berth.PortReport{{Service: "web"}, {Service: "vault", Address: "10.9.9.9:1", Tags: []string{"secret-tag"}}}},
		{Name: "secret-unlabelled", Image: "secret-image"},
		{Name: "secret-broken", Named: []string{"vault"}},
		{Name: "shop_web", Ports: []berth.PortReport{{Service: "web"}}},
	}
}

type vaultMetrics struct{}

var vaultSeries = []map[string]string{
	{"service": "vault"},
	{"service": "web"},
	{"service": "vault", "node": "n1", "kind": "crash", "what": "secret-container crashed", "remedy": "r"},
	{"service": "", "node": "n1", "kind": "host-silent", "what": "vault is down with it", "remedy": "r"},
}

func (vaultMetrics) DisplayMetrics(http.ResponseWriter, *http.Request) (any, error) {
	var s metrics.MetricsSummary
	for _, labels := range vaultSeries {
		s.Gauges = append(s.Gauges, metrics.GaugeValue{Name: "g", DisplayLabels: labels})
	}
	return s, nil
}

func (m vaultMetrics) Stream(_ context.Context, e metrics.Encoder) {
	s, _ := m.DisplayMetrics(nil, nil)
	_ = e.Encode(s)
}

func knowsVault(c *httpapi.Config) {
	registry := prometheus.NewRegistry()
	for i, labels := range vaultSeries {
		registry.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{Name: fmt.Sprint("g", i), ConstLabels: labels}))
	}
	c.Explainer, c.Metrics, c.Gatherer = twoContainers{}, vaultMetrics{}, registry
	c.Monitor = &fakeMonitor{list: []problems.Problem{{ID: "p", Service: "vault", Container: "secret-container"}}}
	c.Resolve = func(_ context.Context, name, _ string) (berth.Resolution, error) {
		if strings.HasPrefix(name, "web.service.") {
			return berth.Resolution{Status: "NOERROR"}, nil
		}
		return berth.Resolution{Answers: []berth.DNSRecord{{Data: "10.9.9.9"}}}, nil
	}
}

// waitsAtServer returns when the server can pass requests on to the client agent.
func (g *guarded) waitsAtServer() {
	testutil.Eventually(g.t, 10*time.Second, 10*time.Millisecond, func() error {
		if a := g.ask("n0", managementSecret, "GET", "/v1/agent/self?node=n1", ""); a.status != 200 {
			return fmt.Errorf("n1 does not answer: %v", a)
		}
		return nil
	})
}

// A token that may read all but a service, the keys and the tokens learns nothing of these on any route.
func TestGuards_NoRouteShowsWhatIsDenied(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny, knowsVault)
	g.waitsAtServer()
	const writer = "a0000000-0000-4000-8000-000000000002"
	g.want("n0", managementSecret, "PUT", "/v1/acl/token", `{"SecretID":"`+writer+`","Description":"secret-description","Policies":[{"Name":"global-management"}]}`, 200, "")
	g.want("n0", writer, "PUT", "/v1/catalog/register", `{"Node":"n2","Address":"10.0.0.2","Service":{"Service":"web"}}`, 200, "")
	g.want("n0", writer, "PUT", "/v1/kv/vault", "secret-value", 200, "")
	g.want("n0", writer, "POST", "/v1/query", `{"Name":"q","Template":{"Type":"name_prefix_match"},"Service":{"Service":"${name.suffix}"}}`, 200, "")
	g.want("n1", writer, "PUT", "/v1/agent/service/register",
		`{"Name":"vault","Address":"10.9.9.9","Tags":["secret-tag"],"Check":{"TTL":"1h","Status":"passing","Notes":"secret-notes"}}`, 200, "")
	testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
		if a := g.ask("n1", writer, "GET", "/v1/health/service/vault?stale", ""); !strings.Contains(a.body, "secret-notes") {
			return fmt.Errorf("not in the catalog: %v", a)
		}
		return nil
	})
	reader, _ := g.token(`agent_prefix "" { policy = "read" } node_prefix "" { policy = "read" } service "web" { policy = "read" }
		session_prefix "" { policy = "read" } event_prefix "" { policy = "read" } query_prefix "" { policy = "read" } operator = "read"`)
	secrets := []string{"vault", "10.9.9.9", "secret-tag", "secret-notes", "secret-image", "secret-container", "secret-unlabelled", "secret-broken", "secret-description", "secret-value"}
	shown := map[string]bool{} // to the management token
	eachRoute([]string{"vault", "n1", "any", "qvault/execute"}, func(_ httpapi.Endpoint, method, path string) {
		if method != "GET" {
			return
		}
		for _, query := range []string{"?raw&name=vault.service.consul", "?node=n1&format=prometheus&writable&name=db.internal"} {
			got, all := g.ask("n1", reader, method, path+query, ""), g.ask("n1", managementSecret, method, path+query, "")
			for _, secret := range secrets {
				shown[secret] = shown[secret] || strings.Contains(all.body, secret)
				if strings.Contains(got.body, secret) && !strings.Contains(path+query, secret) {
					t.Errorf("%s shows %s: %v", path+query, secret, got)
				}
			}
		}
	})
	for _, secret := range secrets {
		if !shown[secret] {
			t.Errorf("no route has %s, so its absence proves nothing", secret)
		}
	}

	for _, path := range []string{"/v1/agent/explain", "/v1/catalog/explain"} {
		testutil.Equal(t, g.want("n0", reader, "GET", path, "", 200, "shop_web").filtered, true)
	}
	g.want("n0", reader, "GET", "/v1/agent/resolve?name=web.service.consul", "", 200, "NOERROR")
	g.want("n0", reader, "GET", "/v1/agent/resolve?name=web.vault.service.consul", "", 403, "service:read")
	g.want("n0", reader, "GET", "/v1/agent/resolve?name=_vault._web.service.consul", "", 403, "service:read")
	g.want("n0", reader, "GET", "/v1/agent/metrics?format=prometheus", "", 200, `g1{service="web"}`)
	g.want("n0", reader, "GET", "/v1/agent/metrics?format=prometheus", "", 200, `g2{kind="crash",node="",`) // its alert still fires
	aclReader, _ := g.token(`node_prefix "" { policy = "read" } service "web" { policy = "read" } acl = "read"`)
	g.want("n0", aclReader, "GET", "/v1/catalog/changes", "", 200, "secret-description")
}

// Each write that node= can pass on is refused by allow_write_http_from of the agent that it names.
func TestGuards_WritersOfTheNamedAgent(t *testing.T) {
	for restricted, asked := range map[string]string{"n0": "n1", "n1": "n0"} {
		g := newGuarded(t, berth.ACLAllow, func(c *httpapi.Config) {
			if c.Self.NodeName == restricted {
				c.AllowWriteFrom = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
			}
		}, knowsVault)
		g.waitsAtServer()
		writes := 0
		eachRoute([]string{"web"}, func(route httpapi.Endpoint, method, path string) {
			switch path += "?enable=true&name=a&node=" + restricted; {
			case !route.OnNode:
			case method == "GET":
				g.want(asked, managementSecret, method, path, "", 200, "")
			default:
				writes++
				g.want(asked, managementSecret, method, path, "", 403, `allow_write_http_from of "`+restricted+`" does not have 127.`)
			}
		})
		testutil.Equal(t, writes >= 2, true)
	}
}

// What is local to the agent that was asked is not local to the one that node= names.
func TestGuards_AddressOfAWriterElsewhere(t *testing.T) {
	asked := newHarness(t, func(c *httpapi.Config) {
		c.Networks = func(a netip.Addr) string { return map[string]string{"172.17.0.2": "bridge"}[a.String()] }
	})
	asked.store.address = "10.0.0.1"
	for _, c := range []struct {
		client, allowed string
		want            int
	}{
		{"127.0.0.1:5", "127.0.0.0/8", 403}, {"127.0.0.1:5", "10.0.0.1/32", 200}, {"@", "10.0.0.1/32", 200},
		{"172.17.0.2:5", "172.17.0.0/16", 403}, {"172.17.0.2:5", "10.0.0.1/32", 200},
		{"10.0.5.5:5", "10.0.0.1/32", 403}, {"10.0.5.5:5", "10.0.5.0/24", 200},
	} {
		named := newHarness(t, func(cfg *httpapi.Config) {
			cfg.Self.NodeName, cfg.AllowWriteFrom = "n2", []netip.Prefix{netip.MustParsePrefix(c.allowed)}
		})
		asked.store.forward = func(w http.ResponseWriter, r *http.Request, _ berth.Route) bool {
			r.Header.Set("X-Berth-Target", "n2")
			named.srv.InternalHandler().ServeHTTP(w, r)
			return true
		}
		r := httptest.NewRequest("PUT", "/v1/agent/maintenance?enable=true&node=n2", nil)
		r.RemoteAddr = c.client
		r.Header.Set("X-Berth-Client", netip.MustParsePrefix(c.allowed).Addr().String()) // a client cannot choose it
		w := httptest.NewRecorder()
		asked.h.ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("%s where %s may write: %d %s", c.client, c.allowed, w.Code, w.Body)
		}
	}
}

// service:write finds the instances of its service, and of their nodes only the names.
func TestGuards_WritableInstances(t *testing.T) {
	g := newGuarded(t, berth.ACLDeny)
	g.want("n0", managementSecret, "PUT", "/v1/catalog/register", `{"Node":"ext","Address":"10.9.9.9","NodeMeta":{"k":"secret"},
		"Service":{"Service":"web"},"Check":{"Name":"secret","Output":"secret","Status":"critical"}}`, 200, "")
	writer, _ := g.token(`service "web" { policy = "write" }`)
	reader, _ := g.token(`service "web" { policy = "read" }`)
	for _, path := range []string{"/v1/health/service/web?writable", "/v1/catalog/service/web?writable"} {
		if a := g.want("n0", writer, "GET", path, "", 200, `"ext"`); strings.Contains(a.body, "secret") || strings.Contains(a.body, "10.9.9.9") {
			t.Errorf("%s shows the node: %v", path, a)
		}
		testutil.Equal(t, g.ask("n0", reader, "GET", path, "").body, "[]")
		testutil.Equal(t, g.ask("n0", writer, "GET", path+"&node-meta=k:secret", "").body, "[]")
	}
	testutil.Equal(t, g.ask("n0", writer, "GET", "/v1/health/service/web", "").body, "[]")
	testutil.Equal(t, g.ask("n0", writer, "GET", "/v1/catalog/services?writable&filter=NodeMeta.k==secret", "").body, "{}")
}
