package httpapi

import (
	"maps"
	"slices"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"berth/internal/acl"
)

const hiddenProblem = "hidden: the token needs node:read and service:read"

// readableLabels returns the labels of a series as the token may see them; nil: the series is left
// out. A hidden problem keeps its kind and severity, so that alerts still fire.
func (c *call) readableLabels(labels map[string]string) map[string]string {
	service, aboutService := labels["service"]
	if !aboutService {
		return labels
	}
	_, problem := labels["what"]
	switch {
	case !problem && c.reads(acl.Service, service):
		return labels
	case !problem:
		return nil
	case c.readsProblemText(service):
		return labels
	}
	hidden := maps.Clone(labels)
	hidden["node"], hidden["service"], hidden["what"], hidden["remedy"] = "", "", hiddenProblem, "run `berth doctor`"
	return hidden
}

// readsProblemText reports whether the token may read the text of a problem, which can name any node
// and, if the problem is not about one service, any service.
func (c *call) readsProblemText(service string) bool {
	if service == "" {
		return c.readsEvery(acl.Node) && c.readsEvery(acl.Service)
	}
	return c.readsEvery(acl.Node) && c.reads(acl.Service, service)
}

// readableGatherer returns the Prometheus metrics that the token may read.
func (c *call) readableGatherer() prometheus.Gatherer {
	if c.readsAll() {
		return c.s.cfg.Gatherer
	}
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := c.s.cfg.Gatherer.Gather() // which are the caller's, unlike their label pairs
		for _, f := range families {
			f.Metric = slices.DeleteFunc(f.Metric, func(m *dto.Metric) bool { return !c.relabel(m) })
		}
		return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return len(f.Metric) == 0 }), err
	})
}

// relabel applies readableLabels to m, and reports whether it stays.
func (c *call) relabel(m *dto.Metric) bool {
	labels := make(map[string]string, len(m.Label))
	for _, l := range m.Label {
		labels[l.GetName()] = l.GetValue()
	}
	if labels = c.readableLabels(labels); labels == nil {
		return false
	}
	pairs := make([]*dto.LabelPair, len(m.Label))
	for i, l := range m.Label {
		pairs[i] = &dto.LabelPair{Name: l.Name, Value: new(labels[l.GetName()])}
	}
	m.Label = pairs
	return true
}

// readableSummary returns the JSON metrics that the token may read. Only gauges name services.
func (c *call) readableSummary(v any) any {
	summary, ok := v.(metrics.MetricsSummary)
	if !ok || c.readsAll() {
		return v
	}
	gauges := make([]metrics.GaugeValue, 0, len(summary.Gauges))
	for _, g := range summary.Gauges {
		if len(g.DisplayLabels) > 0 {
			if g.DisplayLabels = c.readableLabels(g.DisplayLabels); g.DisplayLabels == nil {
				continue
			}
		}
		gauges = append(gauges, g)
	}
	summary.Gauges = gauges
	return summary
}
