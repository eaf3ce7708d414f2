package model

import (
	"context"
	"log/slog"

	"berth"
	"berth/internal/logs"
)

// RulesConfig is what NewCatalogRules needs.
type RulesConfig struct {
	Logger    *slog.Logger
	Store     RulesStore
	NodeParts NodeParts     // nil: whole nodes are read from Store
	Instances InstanceIndex // nil: stored checks do not count
}

// RulesStore is the part of the store that CatalogRules reads.
type RulesStore interface {
	// Node finds a node by its name or the beginning of its ID; nil when there is none.
	Node(ctx context.Context, nameOrIDPrefix string, q berth.QueryOptions) (*berth.NodeServices, berth.QueryMeta, error)
}

// CatalogRules authorizes and limits writes to the catalog, whichever endpoint makes them. It is safe for concurrent use.
type CatalogRules struct {
	cfg         RulesConfig
	portsLogged logs.Every
}

// NewCatalogRules returns the rules for a configuration.
func NewCatalogRules(cfg RulesConfig) *CatalogRules { return &CatalogRules{cfg: cfg} }
