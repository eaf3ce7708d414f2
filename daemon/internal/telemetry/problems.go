package telemetry

import (
	"context"
	"slices"
	"strings"
	"time"

	"berth/daemon/internal/backup"
	"berth/internal/problems"
	"berth/store"

	"github.com/prometheus/client_golang/prometheus"
)

// problemCollector shows the list of problems and the health of each service. Only the leader has
// them; without one, each agent shows that problem alone.
type problemCollector struct {
	datacenter, node string
	store            *store.Store
	monitor          *problems.Monitor
	backups          *backup.Scheduler
	expiries         func() map[string]time.Time
}

var (
	descProblem = desc("problem", "1 for each open problem; `berth doctor` has the details",
		"datacenter", "id", "kind", "severity", "node", "service", "what", "remedy")
	descProblems = desc("problems", "open problems", "datacenter", "severity")
	descDown     = desc("service_down", "1 when a failure leaves the service no healthy instance",
		"datacenter", "service")
	descInstances = desc("service_instances", "instances that are healthy, failing or drained",
		"datacenter", "service", "state")
	descExpiry = desc("tls_expiry_timestamp_seconds", "end of the certificate that an option in tls names", "option")
)

// Describe is empty, because the metrics depend on who leads.
func (*problemCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c *problemCollector) Collect(ch chan<- prometheus.Metric) {
	if last := c.backups.Last(); last != 0 {
		gauge(ch, "backup_last_success_timestamp_seconds", "time of the newest backup", float64(last))
	}
	for option, end := range c.expiries() {
		ch <- prometheus.MustNewConstMetric(descExpiry, prometheus.GaugeValue, float64(end.Unix()), option)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	result, err := c.monitor.Current(ctx)
	if err != nil {
		return
	}
	add := func(d *prometheus.Desc, v float64, labels ...string) {
		values := []string{c.datacenter}
		for _, l := range labels {
			values = append(values, strings.ToValidUTF8(l, "?"))
		}
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, values...)
	}
	alarms, complete := problems.Alarms(result.Problems, c.node, c.store.Leader() != "")
	counts := map[string]float64{problems.Critical: 0, problems.Warning: 0}
	for _, p := range alarms {
		add(descProblem, 1, p.ID, string(p.Kind), p.Severity, p.Node, p.Service, p.What, p.Remedy)
		counts[p.Severity]++
	}
	if !complete {
		return
	}
	for severity, n := range counts {
		add(descProblems, n, severity)
	}
	for _, s := range slices.Concat(result.Reaped, result.Services) {
		add(descDown, bit(s.Down), s.Name)
		add(descInstances, float64(s.Healthy), s.Name, "healthy")
		add(descInstances, float64(s.Failing), s.Name, "failing")
		add(descInstances, float64(s.Drained), s.Name, "drained")
	}
}
