//go:build fault

package fault

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"berth/internal/testkit/history"
	"berth/internal/testkit/testutil"
)

// readAtDeposedLeader pauses the leader until its successor has overwritten a key. It sends
// consistent reads of that key to the paused process, which finds them when it continues.
// All operations go into the history.
func (c *Cluster) readAtDeposedLeader(rec *history.Recorder, key string) {
	c.t.Helper()
	ctx := c.t.Context()
	lead := c.waitLeader("dc1", patience(30*time.Second))
	rec.Set(ctx, lead.call, key)
	c.freezeWithResponsesPending(ctx, lead)
	var next *host
	testutil.Eventually(c.t, patience(20*time.Second), 50*time.Millisecond, func() error {
		for _, h := range c.servers {
			if h == lead {
				continue
			}
			if stats, _ := h.raftStats(); stats.State == "Leader" {
				next = h
				return nil
			}
		}
		return errors.New("the paused leader has no successor")
	})
	rec.Set(ctx, next.call, key)
	var reads sync.WaitGroup
	for range 16 {
		reads.Go(func() { rec.Get(ctx, lead.call, key) })
	}
	time.Sleep(50 * time.Millisecond) // nothing shows that a paused process has received a request
	lead.signal(syscall.SIGCONT)
	reads.Wait()
}

// freezeWithResponsesPending stops the leader while responses of its followers are on their way, as
// on any network with a delay. They confirm a leadership that is over when they are read.
func (c *Cluster) freezeWithResponsesPending(ctx context.Context, lead *host) {
	followers := func(sig syscall.Signal) {
		for _, h := range c.servers {
			if h != lead {
				h.signal(sig)
			}
		}
	}
	followers(syscall.SIGSTOP)
	// The write cannot commit now. It lasts longer than the interval between heartbeats.
	call, cancel := context.WithTimeout(ctx, 120*time.Millisecond)
	defer cancel()
	_, _, _ = lead.do(call, "PUT", "/v1/kv/pending", "x")
	lead.signal(syscall.SIGSTOP)
	followers(syscall.SIGCONT)
}

func (h *host) signal(sig syscall.Signal) {
	if pid := h.pid(); pid != 0 {
		_ = syscall.Kill(pid, sig)
	}
}

func (s *schedule) deposeLeader() {
	s.settle()
	s.readAtDeposedLeader(s.history, fmt.Sprint("hist/deposed/", s.step))
}
