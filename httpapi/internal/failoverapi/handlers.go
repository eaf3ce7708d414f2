// Package failoverapi serves /v1/failover, the setting of `berth failover`.
package failoverapi

import (
	"berth"
)

// Config is what the handlers need.
type Config struct {
	Store      Store
	Domains    Domains   // nil: there are none
	Failovers  Failovers // nil: there are none
	Datacenter string
	DNSDomain  string // "": consul
}

// Store is the part of the store that these endpoints use.
type Store interface {
	Members(wan bool) []berth.Member
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers {
	return &Handlers{cfg: cfg}
}
