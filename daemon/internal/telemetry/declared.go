package telemetry

import (
	"strings"

	"berth/daemon/options"

	promsink "github.com/hashicorp/go-metrics/prometheus"
	"github.com/prometheus/client_golang/prometheus"
)

// Prometheus gets these series from the start, and they never expire: increase() misses an
// election whose counter appears only with it.
var (
	declaredCounters = []string{
		"raft.state.candidate", "raft.state.follower", "raft.state.leader", "raft.apply",
		"raft.transition.heartbeat_timeout", "raft.transition.leader_lease_timeout",
		"client.rpc", "client.rpc.exceeded", "client.rpc.failed",
	}
	declaredGauges = []string{"raft.fsm.lastRestoreDuration", "raft.leader.oldestLogAge"}
	declaredTimers = []string{
		"raft.commitTime", "raft.leader.lastContact", "raft.leader.dispatchLog",
		"raft.snapshot.persist", "raft.rpc.installSnapshot",
		"raft.thread.main.saturation", "raft.thread.fsm.saturation", "runtime.gc_pause_ns",
		"kvs.apply", "txn.apply", "catalog.register", "catalog.deregister",
		"session.apply", "session.renew",
	}
)

// prometheusOptions configures the sink for counters and gauges.
func prometheusOptions(c options.Telemetry) promsink.PrometheusOpts {
	// The sink insists on registering itself, but is collected through refreshing.
	o := promsink.PrometheusOpts{Expiration: c.PrometheusRetention, Registerer: prometheus.NewRegistry()}
	for _, key := range metricKeys(c, declaredCounters) {
		o.CounterDefinitions = append(o.CounterDefinitions,
			promsink.CounterDefinition{Name: key, Help: strings.Join(key, "_")})
	}
	for _, key := range metricKeys(c, declaredGauges) {
		o.GaugeDefinitions = append(o.GaugeDefinitions,
			promsink.GaugeDefinition{Name: key, Help: strings.Join(key, "_")})
	}
	return o
}

// metricKeys applies metrics_prefix and prefix_filter to names. A filtered series would stay at 0.
func metricKeys(c options.Telemetry, names []string) (keys [][]string) {
	for _, name := range names {
		if c.Prefix != "" {
			name = c.Prefix + "." + name
		}
		allowed, blocked := longestPrefix(name, c.Allowed()), longestPrefix(name, c.Blocked())
		if allowed > blocked || blocked < 0 && c.FilterDefault {
			keys = append(keys, strings.Split(name, "."))
		}
	}
	return keys
}

// longestPrefix returns the length of the longest of prefixes that s has, or -1.
func longestPrefix(s string, prefixes []string) int {
	n := -1
	for _, p := range prefixes {
		if strings.HasPrefix(s, p) {
			n = max(n, len(p))
		}
	}
	return n
}
