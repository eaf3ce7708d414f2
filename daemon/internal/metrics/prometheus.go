package metrics

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

var _ prometheus.Collector = (*Sink)(nil)

// underscores replaces what Prometheus does not take in a name.
var underscores = strings.NewReplacer(" ", "_", ".", "_", "=", "_", "-", "_", "/", "_")

// Describe is empty, since the series depend on the samples.
func (r *Sink) Describe(chan<- *prometheus.Desc) {}

// Collect sends a summary for each series.
func (r *Sink) Collect(ch chan<- prometheus.Metric) {
	now := time.Now()
	for _, s := range *r.all.Load() {
		if m := s.summary(now, r.interval, r.kept); m != nil {
			ch <- m
		}
	}
}

func (s *series) summary(now time.Time, interval, kept time.Duration) prometheus.Metric {
	s.mu.Lock()
	defer s.mu.Unlock()
	if kept > 0 && now.Sub(s.last) > kept && !s.declared.Load() {
		return nil
	}
	labels := make(prometheus.Labels, len(s.labels))
	for _, l := range s.labels {
		labels[l.Name] = l.Value
	}
	name := underscores.Replace(s.name)
	desc := prometheus.NewDesc(name, name, nil, labels)
	m, _ := prometheus.NewConstSummary(desc, s.count, s.sum, s.quantiles(now, interval)) // nil for a name or label that Prometheus does not take
	return m
}
