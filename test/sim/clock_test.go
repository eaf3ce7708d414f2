package sim

import (
	"bytes"
	"math"
	"math/rand/v2"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store"
)

const year = 365 * 24 * time.Hour

var clockErrors = []time.Duration{time.Minute, -time.Minute, 2 * time.Hour, -2 * time.Hour, year, -year}

// moveClock gives a host a wrong wall clock for a while, in every second step on average. It has its own random numbers, so
// that it changes no seed's plan.
func (s *schedule) moveClock(dc *datacenter, seed uint64) {
	at := scene{s, dc, rand.New(rand.NewPCG(seed, math.MaxUint64))}
	if at.rnd.IntN(2) == 0 {
		return
	}
	h, by, d := at.victim(), pick(at.rnd, clockErrors), at.duration()
	s.note("  the clock of %s is off by %v for %v", h, by, d)
	correct := h.dc.OffsetClock(h.index, by)
	s.after(d, func() {
		correct()
		s.checkBackup(h)
	})
}

// checkBackup fails if a restore would refuse the snapshot of a running server.
func (s *schedule) checkBackup(h *host) {
	if h.Running() && h.server() {
		var saved bytes.Buffer
		testutil.NoError(s.t, h.SnapshotSave(h.Context(), &saved))
		testutil.NoError(s.t, store.VerifySnapshot(&saved))
	}
}
