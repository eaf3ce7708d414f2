package model

import (
	"context"
	"net/netip"

	"berth"
)

// LocatorConfig is what NewLocator needs.
type LocatorConfig struct {
	Store    LocatorStore
	NodeName string
	Networks func(netip.Addr) string // Docker networks of the container with an address; it may block briefly
	Bridges  func() *berth.Bridges   // nil: no Docker
}

// LocatorStore is the part of the store that locator reads.
type LocatorStore interface {
	Nodes(ctx context.Context, q berth.QueryOptions) ([]*berth.Node, berth.QueryMeta, error)
}

// Locator finds out where a client is, for the reads that sort by distance. It is safe for concurrent use.
type Locator struct {
	cfg LocatorConfig
}

// NewLocator returns the locator for a configuration.
func NewLocator(cfg LocatorConfig) *Locator { return &Locator{cfg: cfg} }
