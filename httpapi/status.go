package httpapi

import "berth/internal/problems"

// statusLeader answers GET /v1/status/leader.
func statusLeader(c *call) (any, error) { return c.s.cfg.Store.Leader(), nil }

// statusPeers answers GET /v1/status/peers.
func statusPeers(c *call) (any, error) { return list(c.s.cfg.Store.Peers()), nil }

// statusHealth answers GET /v1/status/health.
func statusHealth(c *call) (any, error) {
	cfg := &c.s.cfg
	findings := cfg.Findings()
	unhealthy, warnings := problems.Health(findings)
	if kind := problems.Kind(c.form.get("kind")); kind != "" {
		_, warnings = problems.Health(where(findings, func(f problems.Finding) bool { return f.Kind.Listed() == kind }))
	}
	if cfg.Problems != nil {
		unhealthy = append(unhealthy, cfg.Problems()...)
	}
	if cfg.Warnings != nil {
		warnings = append(warnings, cfg.Warnings()...)
	}
	return struct {
		Problems []string
		Warnings []string `json:",omitempty"`
	}{list(unhealthy), warnings}, nil
}
