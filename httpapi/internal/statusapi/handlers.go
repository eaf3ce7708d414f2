// Package statusapi serves /v1/status, and the datacenter's list of problems at /v1/health/problems.
package statusapi

import (
	"berth/internal/problems"
)

// Config is what the handlers need.
type Config struct {
	Store      Store
	Monitor    Monitor                   // nil: this agent keeps no list of problems
	Dismissals Dismissals                // nil: no warning is dismissed
	Findings   func() []problems.Finding // what is wrong with this agent
	Problems   func() []string           // besides the findings; may be nil
	Warnings   func() []string           // may be nil
}

// Store is the part of the store that these endpoints use.
type Store interface {
	Leader() string // host:port, or ""
	Peers() []string
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers { return &Handlers{cfg: cfg} }
