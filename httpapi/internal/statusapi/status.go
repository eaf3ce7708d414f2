package statusapi

import (
	"berth/httpapi/internal/web"
	"berth/internal/apitypes"
	"berth/internal/problems"
)

// Leader answers GET /v1/status/leader.
func (h *Handlers) Leader(c *web.Call) (any, error) { return h.cfg.Store.Leader(), nil }

// Peers answers GET /v1/status/peers.
func (h *Handlers) Peers(c *web.Call) (any, error) {
	return web.List(h.cfg.Store.Peers()), nil
}

// Health answers GET /v1/status/health.
func (h *Handlers) Health(c *web.Call) (any, error) {
	cfg := &h.cfg
	findings := cfg.Findings()
	unhealthy, warnings := problems.Health(findings)
	if kind := problems.Kind(c.Form.Get("kind")); kind != "" {
		_, warnings = problems.Health(web.Where(findings, func(f problems.Finding) bool { return f.Kind.Listed() == kind }))
	}
	if cfg.Problems != nil {
		unhealthy = append(unhealthy, cfg.Problems()...)
	}
	if cfg.Warnings != nil {
		warnings = append(warnings, cfg.Warnings()...)
	}
	return apitypes.StatusHealth{Problems: web.List(unhealthy), Warnings: warnings}, nil
}
