package gossip

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func awaitMembers(t *testing.T, p *Pool, n int) {
	t.Helper()
	testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error {
		if got := p.Members(); len(got) != n {
			return fmt.Errorf("members are %v", got)
		}
		return nil
	})
}

func TestRun_JoinsMembersOfAnEarlierRun(t *testing.T) {
	other, file := runPool(t, "host 2"), filepath.Join(t.TempDir(), "snapshot")
	withFile := func(c *Config) { c.Snapshot = file }
	t.Run("joins", func(t *testing.T) {
		met := make(chan struct{}) // serf has passed the news to its file by then
		p := runPool(t, "host", withFile, func(c *Config) {
			meet := sync.OnceFunc(func() { close(met) })
			c.OnMembers = func(all []berth.Member) {
				if slices.ContainsFunc(all, func(m berth.Member) bool { return m.Name == "host 2" }) {
					meet()
				}
			}
		})
		_, err := p.Join(t.Context(), []string{fmt.Sprintf("127.0.0.1:%d", other.Port())})
		testutil.NoError(t, err)
		<-met
	})
	awaitMembers(t, runPool(t, "host", withFile), 2)
}
