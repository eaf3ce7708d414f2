package gossip

import (
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// silentAfterRound runs one round with all members.
func silentAfterRound(t *testing.T, r *RollCall) []string {
	r.call(t.Context(), r.roll(r.pool.serf.Load()))
	names, _ := r.Silent()
	return names
}

// calledPair returns the roll call of a pool, the pool's other member, and a switch that cuts the link between them.
func calledPair(t *testing.T, timing Timing) (r *RollCall, other *Pool, cut *atomic.Bool) {
	cut = new(atomic.Bool)
	configure := func(c *Config) { c.Timing, c.Drop = timing, func(string) bool { return cut.Load() } }
	r = NewRollCall(newPool(t, "caller", configure))
	other = running(t, newPool(t, "other", configure))
	_, err := running(t, r.pool).Join(t.Context(), []string{other.Address()})
	testutil.NoError(t, err)
	return r, other, cut
}

func TestRollCall_SilenceNeedsTheGraceAndIsNotGossiped(t *testing.T) {
	t.Parallel()
	r, other, cut := calledPair(t, Timing{ProbeInterval: time.Hour, ProbeTimeout: time.Millisecond})
	cut.Store(true)
	for range 3 {
		testutil.Equal(t, silentAfterRound(t, r), []string(nil))
	}
	r.grace = 0
	testutil.Equal(t, silentAfterRound(t, r), []string{"other"})
	testutil.Equal(t, r.pool.AliveAt("other"), other.Address())
	cut.Store(false)
	testutil.Equal(t, silentAfterRound(t, r), []string(nil))
}

func TestRollCall_MemberWithoutTCPIsNotSilent(t *testing.T) {
	t.Parallel()
	r, other, _ := calledPair(t, Timing{ProbeInterval: time.Hour, ProbeTimeout: time.Minute})
	r.grace = 0
	testutil.NoError(t, other.net.tcp.Close())
	for range 3 {
		testutil.Equal(t, silentAfterRound(t, r), []string(nil))
	}
}

func TestRollCall_CallsTheLivingMembersOfTheLastRun(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "members")
	lines := "alive: caller 127.0.0.1:1\nalive: dead 127.0.0.1:2\nalive: gone 127.0.0.1:3\nnot-alive: gone\n"
	testutil.NoError(t, os.WriteFile(file, []byte(lines), 0o600))
	r := NewRollCall(newPool(t, "caller", func(c *Config) {
		c.Snapshot, c.Timing.ProbeTimeout, c.Drop = file, time.Millisecond, func(string) bool { return true }
	}))
	running(t, r.pool)
	r.grace = 0
	testutil.Equal(t, silentAfterRound(t, r), []string(nil))
	testutil.Equal(t, silentAfterRound(t, r), []string{"dead"})
}

// Without the roll call, these pools would meet again at serf's reconnect after 30 s.
func TestRollCall_ReconnectsAFailedMember(t *testing.T) {
	t.Parallel()
	r, other, cut := calledPair(t, Timing{
		GossipInterval: time.Millisecond, ProbeInterval: 100 * time.Millisecond, ProbeTimeout: 50 * time.Millisecond,
	})
	listed := func(want string) error {
		if got := r.pool.AliveAt("other"); got != want {
			return fmt.Errorf("the member is alive at %q, want %q", got, want)
		}
		return nil
	}
	cut.Store(true)
	testutil.Eventually(t, 20*time.Second, 10*time.Millisecond, func() error { return listed("") })
	for range 10 { // uses up the broadcasts of the failure, which the member would refute
		r.acknowledges(callee{name: "other", addr: other.Address()})
	}
	cut.Store(false)
	testutil.Eventually(t, 20*time.Second, 10*time.Millisecond, func() error {
		silentAfterRound(t, r)
		return listed(other.Address())
	})
}
