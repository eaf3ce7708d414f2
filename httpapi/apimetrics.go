package httpapi

import (
	"net/http"
	"strings"
	"time"

	"github.com/hashicorp/go-metrics"

	"berth/httpapi/internal/kvapi"
)

// apiSamples has the metric labels of one endpoint by method. They are made once, with the table.
type apiSamples map[string][]metrics.Label

// newAPISamples uses the endpoint's path and never the requested one, so that clients cannot create
// further series.
func newAPISamples(pattern string) apiSamples {
	path := metrics.Label{Name: "path", Value: strings.ReplaceAll(strings.TrimPrefix(pattern, "/"), "/", "_")}
	s := make(apiSamples)
	for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete, http.MethodOptions} {
		s[method] = []metrics.Label{{Name: "method", Value: method}, path}
	}
	s[""] = []metrics.Label{{Name: "method", Value: "other"}, path}
	return s
}

// labels returns the labels for a method. Unknown methods share one series.
func (s apiSamples) labels(method string) []metrics.Label {
	if l, ok := s[method]; ok {
		return l
	}
	return s[""]
}

// measure adds the sample api.http, with the time that a blocking query waited.
func (s *Server) measure(e *entry, method string, began time.Time) {
	s.cfg.Measure(float32(time.Since(began))/float32(time.Millisecond), e.samples.labels(method))
}

// writeTimers has Consul's names for the time that the leader takes for a write, by endpoint.
var writeTimers = map[string][]string{
	kvapi.Path:               {"kvs", "apply"},
	pathTxn:                  {"txn", "apply"},
	"/v1/catalog/register":   {"catalog", "register"},
	"/v1/catalog/deregister": {"catalog", "deregister"},
	"/v1/session/create":     {"session", "apply"},
	pathSessionDestroy:       {"session", "apply"},
	"/v1/session/renew/":     {"session", "renew"},
}

// countForward counts a request that went to another agent, which in Consul is an RPC.
func (c *request) countForward() {
	metrics.IncrCounter([]string{"client", "rpc"}, 1)
	switch status := c.forward.status; {
	case status == http.StatusTooManyRequests:
		metrics.IncrCounter([]string{"client", "rpc", "exceeded"}, 1)
	case status >= http.StatusInternalServerError && c.Ctx.Err() == nil:
		metrics.IncrCounter([]string{"client", "rpc", "failed"}, 1)
	}
}
