package gossip

import (
	"context"
	"time"

	"berth/internal/backoff"
)

// A member refutes a suspicion when it hears of it. Without UDP it would hear only at memberlist's next
// exchange of states, every 30 s, and so fail for a single probe that it has missed.
const (
	tellTries = 16
	tellPause = 250 * time.Millisecond // also before the first: memberlist logs before it suspects
)

// noteSuspicion queues a suspected member for tellSuspect, if UDP does not reach the member.
func (r *remarks) noteSuspicion(name string) {
	if r.of(name) != "" {
		select {
		case r.suspects <- name:
		default:
		}
	}
}

// tellSuspect exchanges states with a member over TCP, twice: the first exchange brings it the
// suspicion, and the second brings back its refutation.
func (p *Pool) tellSuspect(ctx context.Context, name string) {
	if _, busy := p.telling.LoadOrStore(name, true); busy {
		return
	}
	defer p.telling.Delete(name)
	for try, exchanges := 0, 0; try < tellTries && exchanges < 2; try++ {
		if backoff.Sleep(ctx, tellPause) != nil {
			return
		}
		s, addr := p.serf.Load(), p.AliveAt(name)
		if s == nil || addr == "" {
			return
		}
		if _, err := s.Memberlist().Join([]string{addr}); err == nil {
			exchanges++
		}
	}
}
