// Package coordinateapi serves /v1/coordinate.
package coordinateapi

import (
	"context"

	"berth"
)

// Config is what the handlers need.
type Config struct {
	Store              Store
	DisableCoordinates bool
}

// Store is the part of the store that these endpoints use.
type Store interface {
	Coordinates(ctx context.Context, node string, q berth.QueryOptions) ([]berth.NodeCoordinate, berth.QueryMeta, error)
	DatacenterCoordinates() []berth.DatacenterCoordinates
	CoordinateUpdate(ctx context.Context, c berth.NodeCoordinate) error
}

// Handlers serves the endpoints. It is safe for concurrent use.
type Handlers struct {
	cfg Config
}

// New returns the handlers for a configuration.
func New(cfg Config) *Handlers {
	return &Handlers{cfg: cfg}
}
