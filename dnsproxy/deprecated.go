package dnsproxy

import "berth/dnsproxy/forward"

// Types of forwarding.
//
// Deprecated: use package [forward].
type (
	ForwardConfig = forward.Config
	CacheConfig   = forward.CacheConfig
	DomainConfig  = forward.DomainConfig
	PortRange     = forward.PortRange
	UpstreamStats = forward.UpstreamStats
)

// Policies of choosing among upstreams.
//
// Deprecated: use package [forward].
const (
	PolicyFastest    = forward.PolicyFastest
	PolicySequential = forward.PolicySequential
	PolicyRoundRobin = forward.PolicyRoundRobin
	PolicyAll        = forward.PolicyAll
)

// Reload applies a new configuration. After an error nothing has changed.
//
// Deprecated: use [Server.PrepareReload].
func (s *Server) Reload(cfg Config) error {
	apply, err := s.PrepareReload(cfg)
	if err == nil {
		apply()
	}
	return err
}
