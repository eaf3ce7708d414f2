//go:build fault

package fault

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"berth/internal/testkit/testutil"
)

// skewClock sets the clock of a server or a client off, and ends a session through that host.
func (s *schedule) skewClock() {
	s.settle()
	h := s.pick(s.upgraded())
	offsets := []time.Duration{-24 * time.Hour, -2 * time.Minute, 2 * time.Minute, 24 * time.Hour}
	by, failover := offsets[s.rnd.IntN(len(offsets))], s.rnd.IntN(2) == 0
	s.awaitAPI(h)
	if err := h.JumpClock(by); err != nil {
		s.note("no clock can be changed here: %v", err)
		return
	}
	s.note("the clock of %s is off by %v", h.name, by)
	s.checkLockDelay(h)
	if failover {
		s.restartAfter((*host).Kill, s.leadBeside(h))
	}
	testutil.NoError(s.t, h.JumpClock(0))
}

// checkLockDelay destroys the holder of a lock through h. The key must stay locked for the session's
// lock delay, and not much longer.
func (s *schedule) checkLockDelay(h *host) {
	const delay = 2 * time.Second
	steady := s.clients[0]
	key := fmt.Sprint("/v1/kv/delayed/", s.step)
	acquire := func(session string) {
		s.await(10*time.Second, 100*time.Millisecond, func() error {
			b, _, err := steady.do(s.t.Context(), http.MethodPut, key+"?acquire="+session, "x")
			if err == nil && string(b) != "true" {
				err = fmt.Errorf("%s stays locked, with a lock delay of %v", key, delay)
			}
			return err
		})
	}
	holder, next := s.newSession(h, delay), s.newSession(h, delay)
	acquire(holder)
	term, began := s.leaderStats().Term, time.Now()
	s.await(10*time.Second, 100*time.Millisecond, func() error { return h.put("/v1/session/destroy/"+holder, "") })
	acquire(next)
	// Slowness can only lengthen this time. A new leader measures it with another clock.
	if took := time.Since(began); took < delay && s.leaderStats().Term == term {
		s.t.Errorf("a lock with a delay of %v was free %v after its session ended through %s", delay, took, h.name)
	}
}

func (s *schedule) newSession(h *host, delay time.Duration) string {
	var session struct{ ID string }
	body := fmt.Sprintf(`{"Node":"locks","NodeChecks":[],"LockDelay":%q}`, delay)
	s.await(10*time.Second, 100*time.Millisecond, func() error {
		b, _, err := h.do(s.t.Context(), http.MethodPut, "/v1/session/create", body)
		if err != nil {
			return err
		}
		return json.Unmarshal(b, &session)
	})
	return session.ID
}
