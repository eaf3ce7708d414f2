package dnsproxy

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/problems"

	"github.com/miekg/dns"
)

// Findings implements problems.Source.
func (s *Server) Findings() []problems.Finding {
	err := s.HostsError()
	if err != nil {
		err = fmt.Errorf("no change of a hosts file takes effect, and the next start would fail: %w", err)
	}
	return slices.Concat(
		problems.KindReloadFailed.If(err),
		problems.KindFailoverDenied.If(s.resolver.FailoverRefusal()),
		problems.KindUpstreamsDown.If(s.upstreamsError()),
		problems.KindDomainLoop.If(s.loopError()),
	)
}

func (s *Server) upstreamsError() error {
	dead := s.forwarder.DeadUpstreams()
	if len(dead) == 0 {
		return nil
	}
	return fmt.Errorf("no DNS upstream answers: %s", strings.Join(dead, ", "))
}

// loopedQuery is an address query that has failed because the upstreams forward its domain to this server. A loop alone
// is no problem: containers may have all names that clients use.
type loopedQuery struct {
	q  *wire.Query
	at time.Time
}

// loopReported is how long a loopedQuery is a problem, unless the loop ends.
const loopReported = 15 * time.Minute

// noteLoop leaves out the domains that 0.5.0 may have stored. A stray query must not make such a site fail `berth doctor`.
func (s *Server) noteLoop(q *wire.Query, now time.Time) {
	if q.Type == dns.TypeA && s.resolver.NeedsProof(q) && s.resolver.LoopOf(q) != nil {
		s.looped.Store(&loopedQuery{q.Clone(), now})
	}
}

func (s *Server) loopError() error {
	if last := s.looped.Load(); last != nil && time.Since(last.at) < loopReported {
		return s.resolver.LoopOf(last.q.Clone())
	}
	return nil
}
