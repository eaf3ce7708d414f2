package telemetry

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/version"
	"berth/store"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
)

// stateGauges sets the gauges of Consul that describe a state, such as autopilot.healthy. They go
// through go-metrics, so that the prefix, the filters and statsd apply.
type stateGauges struct {
	cluster atomic.Pointer[clusterCollector]

	mu      sync.Mutex // guards what follows, and keeps an old value from overwriting a newer one
	client  bool       // known to be one, and so without further gauges
	keys    int
	counted time.Time
}

// countKeysEvery spaces the walks over the whole key/value store.
const countKeysEvery = time.Minute

// refreshing gives each scrape the state of the moment, whatever the retention time is.
type refreshing struct {
	prometheus.Collector
	state *stateGauges
}

// Collect implements prometheus.Collector.
func (r refreshing) Collect(ch chan<- prometheus.Metric) {
	r.state.refresh(context.Background())
	r.Collector.Collect(ch)
}

// Run sets the gauges in every interval, for statsd and the JSON format, until ctx ends.
func (g *stateGauges) Run(ctx context.Context) error {
	for backoff.Sleep(ctx, memoryInterval/2) == nil {
		g.refresh(ctx)
	}
	return nil
}

func setGauge[N int | float64](name string, v N, labels ...metrics.Label) {
	metrics.SetGaugeWithLabels(strings.Split(name, "."), float32(v), labels)
}

func (g *stateGauges) refresh(ctx context.Context) {
	c := g.cluster.Load()
	if c == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	setGauge("version", 1,
		metrics.Label{Name: "version", Value: version.Consul}, metrics.Label{Name: "pre_release"})
	if g.client { // Stats would list all members
		return
	}
	stats := c.store.Stats()
	g.client = stats["consul"]["server"] != "true"
	raft, running := stats["raft"]
	if !running {
		return
	}
	setGauge("server.isLeader", bit(raft["state"] == "Leader"))
	for name, stat := range map[string]string{
		"raft.applied_index": "applied_index", "raft.last_index": "last_log_index",
	} {
		if v, err := strconv.ParseFloat(raft[stat], 64); err == nil {
			setGauge(name, v)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	members := c.store.Members(false)
	setAutopilot(c, members)
	g.setUsage(ctx, c, members)
}

func setAutopilot(c *clusterCollector, members []berth.Member) {
	servers := store.RaftServers(c.store)
	setGauge("raft.peers", len(servers))
	health, err := c.store.AutopilotHealth()
	if err != nil && c.store.Leader() != "" {
		health = healthByGossip(servers, members)
	}
	setGauge("autopilot.healthy", bit(health.Healthy))
	setGauge("autopilot.failure_tolerance", health.FailureTolerance)
}

// healthByGossip is what a follower knows. Only the leader also sees servers that lag.
func healthByGossip(servers []berth.Server, members []berth.Member) berth.AutopilotHealth {
	alive := map[string]bool{}
	for _, m := range members {
		alive[m.Name] = m.Status == berth.MemberAlive
	}
	healthy, voters, voting := len(servers) > 0, 0, 0
	for _, s := range servers {
		healthy = healthy && alive[s.Node]
		if s.Voter {
			voters++
		}
		if s.Voter && alive[s.Node] {
			voting++
		}
	}
	return berth.AutopilotHealth{Healthy: healthy, FailureTolerance: max(0, voting-(voters/2+1))}
}

func (g *stateGauges) setUsage(ctx context.Context, c *clusterCollector, members []berth.Member) {
	dc := metrics.Label{Name: "datacenter", Value: c.datacenter}
	roles := map[string]int{}
	for _, m := range members {
		if m.Status == berth.MemberAlive {
			roles[m.Tags["role"]]++
		}
	}
	setGauge("members.servers", roles["consul"], dc)
	setGauge("members.clients", roles["node"], dc)
	stale := berth.QueryOptions{Consistency: berth.ConsistencyStale}
	usage, _, err := c.store.Usage(ctx, stale)
	if err != nil {
		return
	}
	setGauge("state.nodes", usage.Nodes, dc)
	setGauge("state.services", usage.Services, dc)
	setGauge("state.service_instances", usage.ServiceInstances, dc)
	if time.Since(g.counted) >= countKeysEvery {
		keys, _, err := c.store.KVKeys(ctx, "", "", stale)
		if err != nil {
			return
		}
		g.keys, g.counted = len(keys), time.Now()
	}
	setGauge("state.kv_entries", g.keys, dc)
}
