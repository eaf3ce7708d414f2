package gossip

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// fast has a grace of 200 ms.
var fast = Timing{ProbeInterval: 100 * time.Millisecond, ProbeTimeout: 50 * time.Millisecond, SuspicionMult: 1}

// calling runs the roll call of a pool that has no leader.
func calling(t *testing.T, p *Pool) *RollCall {
	r := NewRollCall(p)
	running(t, p)
	testutil.Start(t, func(ctx context.Context) error { r.Run(ctx, func() bool { return true }); return nil })
	return r
}

func awaitSilent(t *testing.T, r *RollCall, want ...string) {
	t.Helper()
	testutil.Eventually(t, 20*time.Second, 10*time.Millisecond, func() error {
		if got, _ := r.Silent(); !slices.Equal(got, want) {
			return fmt.Errorf("%q are silent, want %q", got, want)
		}
		return nil
	})
}

// Without the roll call, these pools would meet again at serf's reconnect after 30 s.
func TestRollCall_FindsASilentMemberAndReconnectsIt(t *testing.T) {
	t.Parallel()
	cut := new(atomic.Bool)
	configure := func(c *Config) { c.Timing, c.Drop = fast, func(string) bool { return cut.Load() } }
	caller, other := newPool(t, "caller", configure), running(t, newPool(t, "other", configure))
	r := calling(t, caller)
	_, err := caller.Join(t.Context(), []string{other.Address()})
	testutil.NoError(t, err)
	listed := func(want string) {
		testutil.Eventually(t, 20*time.Second, 10*time.Millisecond, func() error {
			if got := caller.AliveAt("other"); got != want {
				return fmt.Errorf("the member is alive at %q, want %q", got, want)
			}
			return nil
		})
	}
	cut.Store(true)
	awaitSilent(t, r, "other")
	listed("")
	cut.Store(false)
	awaitSilent(t, r)
	listed(other.Address())
}

func TestRollCall_CallsTheLivingMembersOfTheLastRun(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "members")
	lines := "alive: caller 127.0.0.1:1\nalive: dead 127.0.0.1:2\nalive: gone 127.0.0.1:3\nnot-alive: gone\n"
	testutil.NoError(t, os.WriteFile(file, []byte(lines), 0o600))
	r := calling(t, newPool(t, "caller", func(c *Config) {
		c.Snapshot, c.Timing, c.Drop = file, fast, func(string) bool { return true }
	}))
	awaitSilent(t, r, "dead")
}
