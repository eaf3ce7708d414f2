package httpapi

import (
	"context"
	"encoding/json"
	"mime"
	"net/http"
	"strings"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Metrics has the agent's metrics of the last minutes; *metrics.InmemSink implements it.
type Metrics interface {
	// DisplayMetrics returns the last complete interval; it does not write to w.
	DisplayMetrics(w http.ResponseWriter, r *http.Request) (any, error)
	// Stream encodes each interval when it is complete, until ctx ends.
	Stream(ctx context.Context, encoder metrics.Encoder)
}

// agentMetrics answers GET /v1/agent/metrics.
func agentMetrics(c *call) (any, error) {
	if wantsPrometheus(c) {
		if c.s.cfg.Gatherer == nil {
			return nil, httpError(http.StatusUnsupportedMediaType, "Prometheus is not enabled since its retention time is not positive")
		}
		c.w.writeDeadline(writeTimeout)
		promhttp.HandlerFor(c.readableGatherer(), promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}).ServeHTTP(c.w.ResponseWriter, c.r)
		return answered, nil
	}
	if c.s.cfg.Metrics == nil {
		return nil, httpError(http.StatusNotFound, "This agent keeps no metrics in memory")
	}
	summary, err := c.s.cfg.Metrics.DisplayMetrics(c.w.ResponseWriter, c.r)
	return c.readableSummary(summary), err
}

func wantsPrometheus(c *call) bool {
	if c.form.has("format") {
		return c.form.get("format") == "prometheus"
	}
	for accepted := range strings.SplitSeq(strings.Join(c.r.Header["Accept"], ","), ",") {
		media, params, _ := mime.ParseMediaType(accepted)
		switch {
		case params["q"] == "0":
		case media == "application/openmetrics-text",
			media == "text/plain" && params["version"] != "", // HTTP libraries send it without one
			params["proto"] == "io.prometheus.client.MetricFamily":
			return true
		}
	}
	return false
}

// agentMetricsStream answers GET /v1/agent/metrics/stream with a JSON object for each interval.
func agentMetricsStream(c *call) (any, error) {
	if c.s.cfg.Metrics == nil {
		return nil, httpError(http.StatusNotFound, "This agent keeps no metrics in memory")
	}
	w := &streamWriter{w: &c.w, contentType: typeJSON}
	if c.r.Method == http.MethodHead {
		w.start()
		return answered, nil
	}
	if err := w.Flush(); err != nil { // sends the header before the first interval is complete
		return answered, nil
	}
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	c.s.cfg.Metrics.Stream(ctx, &flushingEncoder{c: c, enc: json.NewEncoder(w), w: w, cancel: cancel})
	return answered, nil
}

// flushingEncoder sends each object at once, and cancels the stream when the client has disconnected or lost its right.
type flushingEncoder struct {
	c      *call
	enc    *json.Encoder
	w      *streamWriter
	cancel context.CancelFunc
}

// Encode implements metrics.Encoder.
func (e *flushingEncoder) Encode(v any) error {
	err := e.c.judge()
	if err == nil {
		err = e.enc.Encode(e.c.readableSummary(v))
	}
	if err == nil {
		err = e.w.Flush()
	}
	if err != nil {
		e.cancel()
	}
	return err
}
