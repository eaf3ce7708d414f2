//go:build programs

package compat

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/config"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/discovery"
	"github.com/prometheus/prometheus/discovery/consul"
	"github.com/prometheus/prometheus/discovery/targetgroup"
)

// discovered holds the targets that Prometheus' Consul discovery has reported last.
type discovered struct {
	mu       sync.Mutex // guards bySource
	bySource map[string][]string
}

// discover runs one entry of consul_sd_configs for the service "scraped" until the test ends.
func discover(t *testing.T, a *agent, token, datacenter string) *discovered {
	t.Helper()
	conf := consul.DefaultSDConfig
	conf.Server, conf.Token, conf.Datacenter = a.addr(), config.Secret(token), datacenter
	conf.Services, conf.ServiceTags = []string{"scraped"}, []string{"prod"}
	conf.RefreshInterval = model.Duration(100 * time.Millisecond)
	registry := prometheus.NewRegistry()
	metrics := conf.NewDiscovererMetrics(registry, discovery.NewRefreshMetrics(registry))
	d, err := consul.NewDiscovery(&conf, slog.New(slog.DiscardHandler), metrics)
	noError(t, err)

	found := &discovered{bySource: map[string][]string{}}
	ctx, updates := t.Context(), make(chan []*targetgroup.Group)
	go d.Run(ctx, updates) // not awaited: after a refused request it sleeps for 15 s
	go func() {
		for {
			select {
			case groups := <-updates:
				found.update(groups)
			case <-ctx.Done():
				return
			}
		}
	}()
	return found
}

func (d *discovered) update(groups []*targetgroup.Group) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, g := range groups {
		var targets []string
		for _, labels := range g.Targets {
			targets = append(targets, fmt.Sprintf("%s %s %s %s",
				labels["__meta_consul_service_id"], labels[model.AddressLabel],
				labels["__meta_consul_service_metadata_team"], g.Labels["__meta_consul_dc"]))
		}
		d.bySource[g.Source] = targets
	}
}

func (d *discovered) targets() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	all := slices.Concat(slices.Collect(maps.Values(d.bySource))...)
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func (d *discovered) await(t *testing.T, want string) {
	t.Helper()
	eventually(t, 30*time.Second, func() error {
		if got := d.targets(); got != want {
			return fmt.Errorf("targets %q, want %q", got, want)
		}
		return nil
	})
}

func registerScraped(t *testing.T, a *agent, id, tag string) {
	t.Helper()
	noError(t, a.Agent().ServiceRegister(&api.AgentServiceRegistration{
		ID: id, Name: "scraped", Address: "10.9.0.1", Port: 9100,
		Tags: []string{tag}, Meta: map[string]string{"team": "blue"},
	}))
}

func TestPrometheusDiscovery_FollowsTheCatalog(t *testing.T) {
	t.Parallel()
	a := dev(t)
	registerScraped(t, a, "other", "test")
	registerScraped(t, a, "one", "prod")
	found := discover(t, a, "", "")
	found.await(t, "one 10.9.0.1:9100 blue dc1")
	noError(t, a.Agent().ServiceDeregister("one"))
	found.await(t, "")
}

func TestPrometheusDiscovery_SmallestPolicy(t *testing.T) {
	t.Parallel()
	a := guarded(t)
	registerScraped(t, a, "one", "prod")
	denied := map[string]*discovered{}
	for what, rules := range lessThan(rightsOfPrometheus) {
		denied[what] = discover(t, a, a.token(t, rules), "")
	}
	allowed := []*discovered{
		discover(t, a, a.token(t, rightsOfPrometheus), ""),
		discover(t, a, a.token(t, rightsOfDiscovery), "dc1"),
	}
	for _, found := range allowed {
		found.await(t, "one 10.9.0.1:9100 blue dc1")
	}
	registerScraped(t, a, "two", "prod") // a second round, so that the denied ones have asked too
	for _, found := range allowed {
		found.await(t, "one 10.9.0.1:9100 blue dc1, two 10.9.0.1:9100 blue dc1")
	}
	for what, found := range denied {
		if got := found.targets(); got != "" {
			t.Errorf("finds %s %s", got, what)
		}
	}
}
