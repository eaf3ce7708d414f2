package telemetryapi

import (
	"context"
	"encoding/json"
	"mime"
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"berth/httpapi/internal/web"
)

// Metrics answers GET /v1/agent/metrics.
func (h *Handlers) Metrics(c *web.Call) (any, error) {
	if wantsPrometheus(c) {
		if h.cfg.Gatherer == nil {
			return nil, web.StatusError(http.StatusUnsupportedMediaType, "Prometheus is not enabled since its retention time is not positive")
		}
		c.Writer.WriteDeadline(web.WriteTimeout)
		promhttp.HandlerFor(h.readableGatherer(c), promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError}).ServeHTTP(c.Writer.ResponseWriter, c.Request)
		return web.Answered, nil
	}
	if h.cfg.Metrics == nil {
		return nil, web.StatusError(http.StatusNotFound, "This agent keeps no metrics in memory")
	}
	summary, err := h.cfg.Metrics.DisplayMetrics(c.Writer.ResponseWriter, c.Request)
	return readableSummary(c, summary), err
}

func wantsPrometheus(c *web.Call) bool {
	if c.Form.Has("format") {
		return c.Form.Get("format") == "prometheus"
	}
	for accepted := range strings.SplitSeq(strings.Join(c.Request.Header["Accept"], ","), ",") {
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

// MetricsStream answers GET /v1/agent/metrics/stream with a JSON object for each interval.
func (h *Handlers) MetricsStream(c *web.Call) (any, error) {
	if h.cfg.Metrics == nil {
		return nil, web.StatusError(http.StatusNotFound, "This agent keeps no metrics in memory")
	}
	w := c.Stream(web.TypeJSON)
	if c.Request.Method == http.MethodHead {
		w.Start()
		return web.Answered, nil
	}
	if err := w.Flush(); err != nil { // sends the header before the first interval is complete
		return web.Answered, nil
	}
	ctx, cancel := context.WithCancel(c.Ctx)
	defer cancel()
	h.cfg.Metrics.Stream(ctx, &flushingEncoder{c: c, enc: json.NewEncoder(w), w: w, cancel: cancel})
	return web.Answered, nil
}

// flushingEncoder sends each object at once, and cancels the stream when the client has disconnected or lost its right.
type flushingEncoder struct {
	c      *web.Call
	enc    *json.Encoder
	w      *web.StreamWriter
	cancel context.CancelFunc
}

// Encode implements metrics.Encoder.
func (e *flushingEncoder) Encode(v any) error {
	err := e.c.Authorize()
	if err == nil {
		err = e.enc.Encode(readableSummary(e.c, v))
	}
	if err == nil {
		err = e.w.Flush()
	}
	if err != nil {
		e.cancel()
	}
	return err
}
