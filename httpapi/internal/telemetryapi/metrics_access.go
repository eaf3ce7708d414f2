package telemetryapi

import (
	"maps"
	"slices"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

const hiddenProblem = "hidden: the token needs node:read and service:read"

// readableLabels returns the labels of a series as the token may see them; nil: the series is left
// out. A hidden problem keeps its kind and severity, so that alerts still fire.
func readableLabels(c *web.Call, labels map[string]string) map[string]string {
	service, aboutService := labels["service"]
	if !aboutService {
		return labels
	}
	_, problem := labels["what"]
	switch {
	case !problem && c.Reads(acl.Service, service):
		return labels
	case !problem:
		return nil
	case readsProblemText(c, service):
		return labels
	}
	hidden := maps.Clone(labels)
	hidden["node"], hidden["service"], hidden["what"], hidden["remedy"] = "", "", hiddenProblem, "run `berth doctor`"
	return hidden
}

// readsProblemText reports whether the token may read the text of a problem, which can name any node
// and, if the problem is not about one service, any service.
func readsProblemText(c *web.Call, service string) bool {
	if service == "" {
		return c.ReadsEvery(acl.Node) && c.ReadsEvery(acl.Service)
	}
	return c.ReadsEvery(acl.Node) && c.Reads(acl.Service, service)
}

// readableGatherer returns the Prometheus metrics that the token may read.
func (h *Handlers) readableGatherer(c *web.Call) prometheus.Gatherer {
	if c.ReadsAll() {
		return h.cfg.Gatherer
	}
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := h.cfg.Gatherer.Gather() // which are the caller's, unlike their label pairs
		for _, f := range families {
			f.Metric = slices.DeleteFunc(f.Metric, func(m *dto.Metric) bool { return !relabel(c, m) })
		}
		return slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return len(f.Metric) == 0 }), err
	})
}

// relabel applies readableLabels to m, and reports whether it stays.
func relabel(c *web.Call, m *dto.Metric) bool {
	labels := make(map[string]string, len(m.Label))
	for _, l := range m.Label {
		labels[l.GetName()] = l.GetValue()
	}
	if labels = readableLabels(c, labels); labels == nil {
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
func readableSummary(c *web.Call, v any) any {
	summary, ok := v.(metrics.MetricsSummary)
	if !ok || c.ReadsAll() {
		return v
	}
	gauges := make([]metrics.GaugeValue, 0, len(summary.Gauges))
	for _, g := range summary.Gauges {
		if len(g.DisplayLabels) > 0 {
			if g.DisplayLabels = readableLabels(c, g.DisplayLabels); g.DisplayLabels == nil {
				continue
			}
		}
		gauges = append(gauges, g)
	}
	summary.Gauges = gauges
	return summary
}
