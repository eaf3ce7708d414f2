package dnsproxy

import (
	"fmt"
	"slices"
	"strings"

	"berth/internal/problems"
)

// Findings implements problems.Source.
func (s *Server) Findings() []problems.Finding {
	err := s.HostsError()
	if err != nil {
		err = fmt.Errorf("no change of a hosts file takes effect, and the next start would fail: %w", err)
	}
	return slices.Concat(
		problems.KindReloadFailed.If(err),
		problems.KindFailoverDenied.If(s.zones.standbys.refusal()),
		problems.KindUpstreamsDown.If(s.upstreamsError()),
	)
}

func (s *Server) upstreamsError() error {
	dead := s.forwarder.DeadUpstreams()
	if len(dead) == 0 {
		return nil
	}
	return fmt.Errorf("no DNS upstream answers: %s", strings.Join(dead, ", "))
}
