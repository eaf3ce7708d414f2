package gossip

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"berth"
	"berth/internal/datadir/lastaddr"
	"berth/internal/testkit/testutil"
)

// The peer never probes, so only the leave can end the former name. This fails if an upgrade of memberlist changes how
// an exchange of states carries a leave, or one of serf the lines of its snapshot.
func TestRename_LeavesUnderTheFormerName(t *testing.T) {
	snapshot, port := filepath.Join(t.TempDir(), "snapshot"), 0
	as := func(id string) func(*Config) {
		return func(c *Config) {
			c.NodeID, c.Tags, c.Timing.ProbeInterval = id, map[string]string{"id": id}, time.Hour
		}
	}
	peer := runPool(t, "peer", as("1"))
	for i, name := range []string{"first", "second", "third", "first"} {
		p := newPool(t, name, as("2"), func(c *Config) { c.Snapshot, c.BindPort = snapshot, port })
		port = p.Port()
		ctx, stop := context.WithCancel(t.Context())
		over := make(chan error, 1)
		go func() { over <- p.Run(ctx) }()
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			if i == 0 { // later runs find the peer in the snapshot
				_, _ = p.Join(ctx, []string{peer.Address()})
			}
			for _, pool := range []*Pool{peer, p} {
				all := pool.Members()
				if len(all) != 2 || pool.AliveAt(name) == "" || all[0].Status != berth.MemberAlive {
					return fmt.Errorf("%s lists %v, want peer and %s", pool.cfg.Name, all, name)
				}
			}
			return nil
		})
		testutil.NoError(t, p.SetTags(map[string]string{"id": "2", "new": "incarnation"}))
		stop()
		testutil.NoError(t, <-over)
		testutil.Equal(t, lastaddr.Members(snapshot), map[string]string{"peer": peer.Address(), name: p.Address()})
	}
}
