// Package telemetryapi serves the agent's metrics, its log and the figures of its host.
package telemetryapi

import (
	"context"
	"log/slog"
	"net/http"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
)

// Config is what the handlers need.
type Config struct {
	Metrics  Metrics             // nil: none are kept in memory
	Gatherer prometheus.Gatherer // nil: no Prometheus text
	Logs     Logs                // nil: the log is not offered
}

// Metrics has the agent's metrics of the last minutes; *metrics.InmemSink implements it.
type Metrics interface {
	// DisplayMetrics returns the last complete interval; it does not write to w.
	DisplayMetrics(w http.ResponseWriter, r *http.Request) (any, error)
	// Stream encodes each interval when it is complete, until ctx ends.
	Stream(ctx context.Context, encoder metrics.Encoder)
}

// Logs is the agent's log.
type Logs interface {
	// Watch returns new lines at and above a level, as text or JSON, each with its line break. The log
	// does not wait for readers: a slow one loses lines. stop closes lines.
	Watch(level slog.Level, asJSON bool) (lines <-chan []byte, stop func())
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers {
	return &Handlers{cfg: cfg}
}
