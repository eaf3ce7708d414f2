package gossip

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"berth"
	"berth/internal/testutil"
)

func runsTimers(p *Pool) bool {
	select {
	case <-p.net.started:
		return true
	default:
		return false
	}
}

func awaitMembers(t *testing.T, p *Pool, n int) {
	t.Helper()
	testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error {
		if got := p.Members(); len(got) != n {
			return fmt.Errorf("members are %v", got)
		}
		return nil
	})
}

func TestAlone_RestsUntilTheFirstJoin(t *testing.T) {
	first, second := runPool(t, "first"), runPool(t, "second")
	testutil.NoError(t, first.SetTags(map[string]string{"set": "alone"}))
	testutil.Equal(t, first.Members()[0].Tags["set"], "alone")
	testutil.Equal(t, runsTimers(first), false)

	_, err := second.Join(t.Context(), []string{fmt.Sprintf("127.0.0.1:%d", first.Port())})
	testutil.NoError(t, err)
	testutil.Equal(t, second.Members()[0].Tags["set"], "alone")
	awaitMembers(t, first, 2)
	testutil.Equal(t, runsTimers(first) && runsTimers(second), true)
}

// The file is written by serf itself: this test fails if a new version of serf writes it in another way.
func TestAlone_NotWithMembersOfAnEarlierRun(t *testing.T) {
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

func TestAlone_JoinsThoughItsFileIsLostMeanwhile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "snapshot")
	first := runPool(t, "first", func(c *Config) { c.Snapshot = file })
	testutil.NoError(t, os.Remove(file))
	testutil.NoError(t, os.Mkdir(file, 0o700))
	_, err := runPool(t, "second").Join(t.Context(), []string{fmt.Sprintf("127.0.0.1:%d", first.Port())})
	testutil.NoError(t, err)
}
