package connlimit

import (
	"log/slog"

	"berth/internal/limits/overload"
)

// Config has the limits.
type Config struct {
	Logger      *slog.Logger
	PerClient   int // connections from one address to one listener; 0: no limit
	PerListener int // 0: no limit
	OpenFiles   int // how many files the process may open
}

// Limiter counts the connections and the waiting requests of one server. It is safe for concurrent use.
type Limiter struct {
	cfg         Config
	descriptors *descriptors
	overload    overload.Record
}

// New returns a limiter that has counted nothing yet.
func New(cfg Config) *Limiter {
	return &Limiter{cfg: cfg, descriptors: newDescriptors(cfg.OpenFiles)}
}

// Overload returns why clients were refused in the last minute, or nil.
func (l *Limiter) Overload() error { return l.overload.Recent() }
