package gossip

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestReturning_IsReportedAliveAfterALeaveOfItsUnknownName(t *testing.T) {
	var reported sync.Map // the last status of each member
	leader := runPool(t, "leader", func(c *Config) {
		c.OnMembers = func(members []berth.Member) {
			for _, m := range members {
				reported.Store(m.Name, m.Status)
			}
		}
	})
	await := func(want berth.MemberStatus) {
		t.Helper()
		testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error {
			if got, _ := reported.Load("host"); got != want {
				return fmt.Errorf("the host was last reported as %v, want %v", got, want)
			}
			return nil
		})
	}
	addr := []string{fmt.Sprintf("127.0.0.1:%d", leader.Port())}
	testutil.NoError(t, leader.ForceLeave("host", false)) // as if the news of its leave came after a prune

	// A join has two steps, and the first may be alone for longer than one poll.
	host := runPool(t, "host")
	_, err := host.serf.Load().Memberlist().Join(addr)
	testutil.NoError(t, err)
	await(berth.MemberLeaving)
	time.Sleep(2 * returningPoll)

	_, err = host.Join(t.Context(), addr)
	testutil.NoError(t, err)
	await(berth.MemberAlive)
}
