package httpapi

// statusLeader answers GET /v1/status/leader.
func statusLeader(c *call) (any, error) { return c.s.cfg.Store.Leader(), nil }

// statusPeers answers GET /v1/status/peers.
func statusPeers(c *call) (any, error) { return list(c.s.cfg.Store.Peers()), nil }

// problemReporter is a Store that knows what is wrong with its agent.
type problemReporter interface{ Problems() []string }

// statusHealth answers GET /v1/status/health.
func statusHealth(c *call) (any, error) {
	var problems []string
	if store, ok := c.s.cfg.Store.(problemReporter); ok {
		problems = store.Problems()
	}
	if more := c.s.cfg.Problems; more != nil {
		problems = append(problems, more()...)
	}
	var warnings []string
	if c.s.cfg.Warnings != nil {
		warnings = c.s.cfg.Warnings()
	}
	return struct {
		Problems []string
		Warnings []string `json:",omitempty"`
	}{list(problems), warnings}, nil
}
