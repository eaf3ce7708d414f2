// Package telemetry collects the metrics of an agent, and sends them to statsd, Prometheus and the API.
package telemetry

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/agent"
	"berth/daemon/internal/backup"
	samples "berth/daemon/internal/metrics"
	"berth/daemon/options"
	"berth/dnsproxy"
	"berth/internal/problems"
	"berth/registrator"
	"berth/store"

	"github.com/hashicorp/go-metrics"
	promsink "github.com/hashicorp/go-metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
)

// Metrics sends metrics to three places: one minute of them to memory, for the API; Prometheus' registry; and the metrics servers
// in the configuration.
type Metrics struct {
	memory     *samples.Sink
	components *prometheus.Registry                     // the parts' own counters
	Registry   *prometheus.Registry                     // Prometheus' own, with all; nil: off
	Request    func(ms float32, labels []metrics.Label) // takes a sample of api.http
	state      stateGauges
}

// Metrics are gathered in intervals of memoryInterval, for memoryKept.
const (
	memoryInterval = 10 * time.Second
	memoryKept     = time.Minute
)

// Discard has no sinks, and leaves those of the process alone.
func Discard() *Metrics { return &Metrics{components: prometheus.NewRegistry()} }

// Open sends the metrics of this process, and of the libraries, to all sinks.
func Open(c options.Telemetry, log *slog.Logger) (*Metrics, error) {
	t := Discard()
	var shown, sinks metrics.FanoutSink
	if c.PrometheusRetention > 0 {
		t.Registry = prometheus.NewRegistry()
		t.Registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
		s, err := promsink.NewPrometheusSinkFrom(prometheusOptions(c))
		if err != nil {
			return nil, fmt.Errorf("telemetry: %w", err)
		}
		t.Registry.MustRegister(refreshing{s, &t.state})
		shown = append(shown, s)
	}
	t.memory = samples.NewSink(metrics.NewInmemSink(memoryInterval, memoryKept), memoryInterval, c.PrometheusRetention, shown...)
	if t.Registry != nil {
		t.Registry.MustRegister(t.memory)
		for _, name := range metricKeys(c, declaredTimers) {
			t.memory.Declare(name)
		}
	}
	sinks = append(sinks, t.memory)
	for name, open := range map[string]func() (metrics.MetricSink, error){
		c.StatsdAddr:   func() (metrics.MetricSink, error) { return metrics.NewStatsdSink(c.StatsdAddr) },
		c.StatsiteAddr: func() (metrics.MetricSink, error) { return metrics.NewStatsiteSink(c.StatsiteAddr) },
	} {
		if name == "" {
			continue
		}
		s, err := open()
		if err != nil {
			return nil, fmt.Errorf("telemetry to %s: %w", name, err)
		}
		sinks = append(sinks, s)
	}
	if c.DogstatsdAddr != "" {
		log.Warn("telemetry: dogstatsd_addr is served as statsd, without tags", "addr", c.DogstatsdAddr)
		s, err := metrics.NewStatsdSink(c.DogstatsdAddr)
		if err != nil {
			return nil, fmt.Errorf("telemetry to %s: %w", c.DogstatsdAddr, err)
		}
		sinks = append(sinks, s)
	}
	mc := metrics.DefaultConfig(c.Prefix)
	mc.ProfileInterval = memoryInterval / 2 // each look at the memory stops the process for a moment
	mc.EnableHostname = !c.DisableHostname && c.PrometheusRetention <= 0
	mc.FilterDefault, mc.AllowedPrefixes = c.FilterDefault, c.Allowed()
	mc.BlockedPrefixes = c.Blocked()
	if _, err := metrics.NewGlobal(mc, sinks); err != nil {
		return nil, fmt.Errorf("telemetry: %w", err)
	}
	t.Request = requestSamples(mc, sinks)
	return t, nil
}

// requestSamples returns the function for samples of api.http. Unless a filter may block them, it goes straight to the sinks: go-metrics would
// copy name and labels and take a lock for each request.
func requestSamples(c *metrics.Config, sinks metrics.MetricSink) func(float32, []metrics.Label) {
	name, add := []string{"api", "http"}, metrics.AddSampleWithLabels
	blocks := func(prefix string) bool { return strings.HasPrefix(c.ServiceName+".api.http", prefix) }
	if c.FilterDefault && !slices.ContainsFunc(c.BlockedPrefixes, blocks) && c.ServiceName != "" {
		name, add = slices.Insert(name, 0, c.ServiceName), sinks.AddSampleWithLabels
	}
	return func(ms float32, labels []metrics.Label) { add(name, ms, labels) }
}

// Parts are what has counters.
type Parts struct {
	Datacenter, Node, Version string

	Store   *store.Store
	Agent   *agent.Agent
	DNS     *dnsproxy.Server
	Docker  *registrator.Registrator // nil: containers are not registered
	Monitor *problems.Monitor
	Backups *backup.Scheduler

	Expiries func() map[string]time.Time // of the certificates in tls, by option
}

// Watch adds the counters of the parts.
func (t *Metrics) Watch(p Parts) {
	cluster := &clusterCollector{p.Store, p.Datacenter, p.Node, p.Version}
	t.state.cluster.Store(cluster)
	all := []prometheus.Collector{
		cluster, &checkCollector{p.Agent}, &dnsCollector{p.DNS},
		&problemCollector{p.Datacenter, p.Node, p.Store, p.Monitor, p.Backups, p.Expiries},
	}
	if p.Docker != nil {
		all = append(all, &dockerCollector{p.Docker})
	}
	t.components.MustRegister(all...)
	if t.Registry != nil {
		t.Registry.MustRegister(all...)
	}
}

// Run keeps the gauges of the catalog current until ctx ends.
func (t *Metrics) Run(ctx context.Context) error { return t.state.Run(ctx) }

// JSON returns the metrics for the API.
func (t *Metrics) JSON() *JSON { return &JSON{t.memory, t.components} }

// desc names one metric of a component.
func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("berth_"+name, help, labels, nil)
}

func count(ch chan<- prometheus.Metric, name, help string, v uint64) {
	ch <- prometheus.MustNewConstMetric(desc(name, help), prometheus.CounterValue, float64(v))
}

func gauge(ch chan<- prometheus.Metric, name, help string, v float64) {
	ch <- prometheus.MustNewConstMetric(desc(name, help), prometheus.GaugeValue, v)
}

func labelled(ch chan<- prometheus.Metric, kind prometheus.ValueType, name, help, label string, values map[string]float64) {
	d := desc(name, help, label)
	for k, v := range values {
		ch <- prometheus.MustNewConstMetric(d, kind, v, strings.ToValidUTF8(k, "?"))
	}
}

func floats[N uint64 | int](m map[string]N) map[string]float64 {
	out := make(map[string]float64, len(m))
	for k, v := range m {
		out[k] = float64(v)
	}
	return out
}

func bit(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// clusterCollector shows this agent, and what it knows of its datacenter.
type clusterCollector struct {
	store                     *store.Store
	datacenter, node, version string
}

// Describe is empty, because only the leader has all metrics.
func (*clusterCollector) Describe(chan<- *prometheus.Desc) {}

// Collect reads the state of the moment.
func (c *clusterCollector) Collect(ch chan<- prometheus.Metric) {
	add := func(name, help string, v float64, labels prometheus.Labels) {
		labels["datacenter"] = c.datacenter
		ch <- prometheus.MustNewConstMetric(prometheus.NewDesc("berth_"+name, help, nil, labels), prometheus.GaugeValue, v)
	}
	add("agent_info", "1, with the agent's node, datacenter and version", 1, prometheus.Labels{"node": c.node, "version": c.version})
	health, err := c.store.AutopilotHealth()
	if err != nil { // another server leads
		return
	}
	add("cluster_servers", "servers, as the leader knows them", float64(len(health.Servers)), prometheus.Labels{})
	add("cluster_spare_servers", "servers that may fail before nothing can be written", float64(health.FailureTolerance), prometheus.Labels{})
	add("cluster_problems", "problems of the whole cluster, which `berth health` names", float64(len(health.Problems)), prometheus.Labels{})
	for _, s := range health.Servers {
		labels := prometheus.Labels{"server": s.Name, "id": s.ID}
		add("cluster_server_diverged", "1 when the server's state differs from that of the others", bit(s.Diverged), labels)
	}
	for _, m := range c.store.Members(false) {
		if m.Status != berth.MemberLeft {
			add("cluster_member_alive", "1 when the member answers others, as the leader knows it", bit(m.Status != berth.MemberFailed), prometheus.Labels{"member": m.Name})
		}
	}
}

// checkCollector shows this host's services and checks.
type checkCollector struct{ agent *agent.Agent }

// Describe is empty, because the metrics depend on the checks.
func (*checkCollector) Describe(chan<- *prometheus.Desc) {}

// Collect reads the counts of the moment.
func (c *checkCollector) Collect(ch chan<- prometheus.Metric) {
	s := c.agent.Stats()
	gauge(ch, "agent_services", "services of this host", float64(s.Services))
	labelled(ch, prometheus.GaugeValue, "checks", "checks of this host by status", "status", floats(s.Checks))
	count(ch, "check_status_changes_total", "changes of a check's status", s.Changes)
	d := desc("check_run_seconds", "runs of checks, and the time they took", "type")
	for kind, r := range s.Runs {
		ch <- prometheus.MustNewConstSummary(d, r.Count, r.Took.Seconds(), nil, kind)
	}
}

// dnsCollector shows the DNS server's counts.
type dnsCollector struct{ dns *dnsproxy.Server }

// Describe is empty, because the metrics depend on the upstreams.
func (*dnsCollector) Describe(chan<- *prometheus.Desc) {}

// Collect reads the counts of the moment.
func (c *dnsCollector) Collect(ch chan<- prometheus.Metric) {
	s := c.dns.Stats()
	count(ch, "dns_queries_total", "questions received", s.Queries)
	count(ch, "dns_tcp_queries_total", "questions received by TCP", s.TCPQueries)
	count(ch, "dns_dropped_total", "datagrams left without an answer", s.Dropped)
	count(ch, "dns_refused_total", "questions of clients that may not ask", s.Refused)
	count(ch, "dns_rate_limited_total", "answers held back from networks that ask too much", s.RateLimited)
	count(ch, "dns_zone_hits_total", "catalog answers that were ready", s.ZoneHits)
	count(ch, "dns_zone_misses_total", "catalog answers that were built", s.ZoneMisses)
	count(ch, "dns_cache_hits_total", "forwarded names answered from the cache", s.CacheHits)
	count(ch, "dns_forwarded_total", "questions that waited for an upstream", s.Forwarded)
	count(ch, "dns_stale_total", "answers with expired data while upstreams failed", s.Stale)
	count(ch, "dns_failed_total", "questions that no upstream answered", s.Failed)
	count(ch, "dns_shed_total", "questions refused because too many wait", s.Shed)
	count(ch, "dns_truncated_total", "answers cut for lack of room", s.Truncated)
	count(ch, "dns_panics_total", "questions whose handling failed", s.Panics)
	count(ch, "dns_socket_drops_total", "datagrams that the kernel dropped", s.SocketDrops)
	gauge(ch, "dns_in_flight", "questions waiting for other hosts", float64(s.InFlight))
	gauge(ch, "dns_tcp_connections", "open TCP connections", float64(s.TCPConns))
	gauge(ch, "dns_cache_entries", "forwarded answers kept", float64(s.CacheEntries))
	gauge(ch, "dns_cache_bytes", "their size", float64(s.CacheBytes))
	gauge(ch, "dns_replica_lag_seconds", "time since the leader was heard, directly or through a server", s.ReplicaLag.Seconds())
	gauge(ch, "dns_replica_synced", "1 when the catalog was filled once", bit(s.ReplicaSynced))
	labelled(ch, prometheus.CounterValue, "dns_replies_total", "replies by code", "rcode", floats(s.Rcodes))
	waits := desc("dns_wait_seconds", "how long questions waited for other hosts", "from")
	for from, w := range s.Waits {
		within := map[float64]uint64{}
		for limit, n := range w.Within {
			within[limit.Seconds()] = n
		}
		ch <- prometheus.MustNewConstHistogram(waits, w.Count, w.Total.Seconds(), within, from)
	}
	rtt, failed, up := map[string]float64{}, map[string]float64{}, map[string]float64{}
	for _, u := range s.Upstreams {
		name := u.Domain + "@" + u.Address
		rtt[name], failed[name], up[name] = u.RTT.Seconds(), float64(u.Failed), bit(!u.Down && !u.Looping)
	}
	labelled(ch, prometheus.GaugeValue, "dns_upstream_rtt_seconds", "smoothed round-trip time", "upstream", rtt)
	labelled(ch, prometheus.CounterValue, "dns_upstream_failed_total", "questions an upstream left unanswered", "upstream", failed)
	labelled(ch, prometheus.GaugeValue, "dns_upstream_up", "1 when the upstream is asked first", "upstream", up)
}

// dockerCollector shows the registrator's counts.
type dockerCollector struct{ docker *registrator.Registrator }

// Describe is empty, because the metrics depend on the events so far.
func (*dockerCollector) Describe(chan<- *prometheus.Desc) {}

// Collect reads the counts of the moment.
func (c *dockerCollector) Collect(ch chan<- prometheus.Metric) {
	s := c.docker.Stats()
	gauge(ch, "docker_up", "1 when the engine is connected", bit(s.DockerUp))
	gauge(ch, "docker_synced", "1 when all containers were looked at once", bit(s.Synced))
	count(ch, "docker_events_missed_total", "changes that were found by a list and had no event", s.EventsMissed)
	count(ch, "docker_reconnects_total", "event streams opened again", s.Reconnects)
	count(ch, "docker_inspects_total", "containers inspected", s.Inspects)
	count(ch, "docker_inspect_errors_total", "inspects that failed", s.InspectErrors)
	count(ch, "docker_list_errors_total", "lists that failed", s.ListErrors)
	count(ch, "docker_replaces_total", "sets handed to the agent", s.Replaces)
	count(ch, "docker_flaps_damped_total", "starts held back because of a restart loop", s.FlapsDamped)
	count(ch, "docker_panics_total", "containers whose handling failed", s.Panics)
	gauge(ch, "docker_inspect_seconds_sum", "time spent in inspects", s.InspectSeconds)
	gauge(ch, "docker_instances", "instances in the last set", float64(s.Instances))
	gauge(ch, "docker_dirty", "containers waiting to be looked at", float64(s.Dirty))
	labelled(ch, prometheus.CounterValue, "docker_events_total", "events by action", "action", floats(s.Events))
	labelled(ch, prometheus.GaugeValue, "docker_containers", "containers by state", "state", floats(s.Containers))
}
