//go:build programs

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	"github.com/traefik/traefik/v3/pkg/config/dynamic"
	"github.com/traefik/traefik/v3/pkg/provider"
	"github.com/traefik/traefik/v3/pkg/provider/consulcatalog"
	dockerprovider "github.com/traefik/traefik/v3/pkg/provider/docker"
	consulkv "github.com/traefik/traefik/v3/pkg/provider/kv/consul"
	"github.com/traefik/traefik/v3/pkg/safe"
)

// provided holds the configuration that one of Traefik's providers has sent last.
type provided struct {
	last atomic.Pointer[dynamic.Configuration]
}

// provide runs a provider until the test ends.
func provide(t *testing.T, p provider.Provider) *provided {
	t.Helper()
	noError(t, p.Init())
	out, messages := new(provided), make(chan dynamic.Message)
	out.last.Store(new(dynamic.Configuration))
	go func() {
		for m := range messages {
			if m.Configuration != nil {
				out.last.Store(m.Configuration)
			}
		}
	}()
	pool := safe.NewPool(t.Context())
	t.Cleanup(func() {
		pool.Stop()
		close(messages)
	})
	noError(t, p.Provide(messages, pool))
	return out
}

// awaitRoutes waits until the HTTP routers are just these: the URLs of the servers, by rule.
func (p *provided) awaitRoutes(t *testing.T, want map[string]string) {
	t.Helper()
	eventually(t, 30*time.Second, func() error {
		got := map[string]string{}
		if conf := p.last.Load().HTTP; conf != nil {
			for _, router := range conf.Routers {
				var urls []string
				if s := conf.Services[router.Service]; s != nil && s.LoadBalancer != nil {
					for _, server := range s.LoadBalancer.Servers {
						urls = append(urls, server.URL)
					}
				}
				got[router.Rule] = strings.Join(urls, " ")
			}
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			return fmt.Errorf("routes %v, want %v", got, want)
		}
		return nil
	})
}

// view describes the configuration as traefikView does for the whole program.
func (p *provided) view(t *testing.T, named *strings.Replacer) []string {
	t.Helper()
	conf := p.last.Load()
	var lines []string
	for _, protocol := range []any{conf.HTTP, conf.TCP} {
		text, err := json.Marshal(protocol)
		noError(t, err)
		var objects traefikObjects
		noError(t, json.Unmarshal(text, &objects))
		lines = append(lines, objects.describe("", named)...)
	}
	return lines
}

func catalogProvider(a *agent) *consulcatalog.Provider {
	var builder consulcatalog.ProviderBuilder
	builder.SetDefaults()
	builder.Endpoint.Address, builder.Watch = a.addr(), true
	return builder.BuildProviders()[0]
}

func TestTraefikProviders_CatalogFollowsHealth(t *testing.T) {
	t.Parallel()
	a := guarded(t)
	p := catalogProvider(a)
	p.ExposedByDefault, p.Endpoint.Token = false, a.token(t, rightsOfDiscovery)
	conf := provide(t, p)
	for _, id := range []string{"hidden", "blue"} {
		noError(t, a.Agent().ServiceRegister(&api.AgentServiceRegistration{
			Name: id, Address: "10.9.0.1", Port: 80,
			Tags: []string{
				fmt.Sprintf("traefik.enable=%t", id != "hidden"),
				"traefik.http.routers." + id + ".rule=Host(`" + id + ".lan`)",
			},
			Check: &api.AgentServiceCheck{CheckID: id, TTL: "10m", Status: "passing"},
		}))
	}
	blue := map[string]string{"Host(`blue.lan`)": "http://10.9.0.1:80"}
	conf.awaitRoutes(t, blue)
	noError(t, a.Agent().FailTTL("blue", "down"))
	conf.awaitRoutes(t, nil)
	noError(t, a.Agent().PassTTL("blue", "up"))
	conf.awaitRoutes(t, blue)
}

func TestTraefikProviders_KVFollowsKeys(t *testing.T) {
	t.Parallel()
	a := guarded(t)
	set := func(key, value string) {
		_, err := a.KV().Put(&api.KVPair{Key: "traefik/http/" + key, Value: []byte(value)}, nil)
		noError(t, err)
	}
	set("routers/keys/service", "keys")
	set("routers/keys/rule", "Host(`keys.lan`)")
	var builder consulkv.ProviderBuilder
	builder.SetDefaults()
	builder.Endpoints, builder.Token = []string{a.addr()}, a.token(t, rightsOfTraefikKV)
	conf := provide(t, builder.BuildProviders()[0])
	for _, url := range []string{"http://10.9.0.1:80", "http://10.9.0.2:80"} {
		set("services/keys/loadBalancer/servers/0/url", url)
		conf.awaitRoutes(t, map[string]string{"Host(`keys.lan`)": url})
	}
}

func TestTraefikProviders_CatalogAgreesWithDocker(t *testing.T) {
	t.Parallel()
	a, run, named := startLabelled(t)
	p := new(dockerprovider.Provider)
	p.SetDefaults()
	p.Endpoint = anyAPIVersion(t, strings.TrimPrefix(p.Endpoint, "unix://"))
	p.Constraints = "Label(`berth.test`, `" + run + "`)"
	p.DefaultRule = "Host(`{{index .Labels \"SERVICE_NAME\"}}`)"
	byDocker, byCatalog := provide(t, p), provide(t, catalogProvider(a))
	eventually(t, 60*time.Second, func() error {
		return sameViews(byDocker.view(t, named), byCatalog.view(t, named))
	})
}

// anyAPIVersion returns an endpoint that passes requests to the engine without their API version.
// The provider asks for version 1.24, which Docker 29 refuses.
func anyAPIVersion(t *testing.T, engine string) string {
	version := regexp.MustCompile(`^/v[\d.]+`)
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", engine)
	}
	proxy := &httputil.ReverseProxy{
		Transport: &http.Transport{DialContext: dial},
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", "docker"
			r.Out.URL.Path = version.ReplaceAllString(r.In.URL.Path, "")
		},
	}
	socket := filepath.Join(t.TempDir(), "sock") // a TCP port would open the engine to all users
	l, err := net.Listen("unix", socket)
	noError(t, err)
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: proxy}}
	s.Start()
	t.Cleanup(s.Close)
	return "unix://" + socket
}
