package problems

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

// pushingHost is the host "Web" and its network to the leader.
type pushingHost struct {
	countedCluster
	t       *testing.T
	changed signal.Broadcast

	mu                   sync.Mutex
	monitor              *Monitor
	leader               string
	full, hangs, refused bool
	left                 bool
	polls, reports, sent int
	looks                int
}

func (h *pushingHost) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (h *pushingHost) Members(bool) []berth.Member {
	m := berth.Member{Name: "Web", Status: berth.MemberAlive, Tags: map[string]string{"features": Feature}}
	if h.left {
		m.Status = berth.MemberLeft
	}
	return []berth.Member{m}
}

func (h *pushingHost) report() *Report {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.looks++
	r := new(Report)
	if h.full {
		r.Add("Web", Disk("/", 0, 1<<30))
	}
	return r
}

func (h *pushingHost) Report(ctx context.Context, node string) (*Report, error) {
	if node != "Web" {
		return new(Report), nil
	}
	var hangs bool
	if h.locked(func() { h.polls, hangs = h.polls+1, h.hangs }); hangs {
		<-ctx.Done()
	}
	return h.report(), ctx.Err()
}

func (h *pushingHost) Dismiss(context.Context, string, string) error {
	h.locked(func() { h.full = false })
	return nil
}

func (h *pushingHost) send(_ context.Context, _ string, p Push) (Receipt, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.sent++; h.hangs || h.refused {
		return Receipt{}, errors.New("no response")
	}
	if p.Report != nil {
		h.reports++
	}
	return h.monitor.Receive("web", p), nil
}

func (h *pushingHost) elect(leader string) {
	h.locked(func() { h.leader, h.monitor = leader, NewMonitor("dc1", leader, h, h, storedWarnings{}) })
}

// watch follows the list for a time, and checks what it says of the host then.
func (h *pushingHost) watch(d time.Duration, want ...Kind) {
	h.t.Helper()
	for end := time.Now().Add(d); ; {
		began := time.Now()
		result, err := h.monitor.Current(h.t.Context())
		testutil.NoError(h.t, err)
		testutil.Equal(h.t, time.Since(began) <= pollWait, true)
		if time.Now().Before(end) {
			testutil.NoError(h.t, result.Wait(h.t.Context(), time.Until(end)))
			continue
		}
		testutil.Equal(h.t, len(result.Problems), len(want))
		for _, kind := range want {
			testutil.Equal(h.t, HasKind(result.Problems, kind), true)
		}
		return
	}
}

// withFullDisk runs a test from the moment at which the leader lists the host's problem.
func withFullDisk(t *testing.T, test func(*pushingHost)) {
	synctest.Test(t, func(t *testing.T) {
		h := &pushingHost{t: t}
		h.fleet.Nodes = []*berth.NodeServices{{Node: &berth.Node{Name: "Web"}}}
		h.elect("s1")
		p := &Pusher{Report: h.report, Send: h.send, Changed: h.changed.Wait, Leader: func() (leader string) {
			h.locked(func() { leader = h.leader })
			return leader
		}}
		defer signal.Start(t.Context(), func(ctx context.Context) { _ = p.Run(ctx) })()
		synctest.Wait()
		h.watch(time.Second)
		h.locked(func() { h.full = true })
		h.changed.Fire()
		h.watch(700*time.Millisecond, KindDiskFull)
		test(h)
	})
}

func TestPush_OnlyChangesTravel(t *testing.T) {
	withFullDisk(t, func(h *pushingHost) {
		h.watch(time.Minute, KindDiskFull)
		h.locked(func() { testutil.Equal(h.t, []int{h.polls, h.reports, h.sent}, []int{0, 2, 14}) })
	})
}

func TestPush_AnIdleHostLooksOnlyToRenew(t *testing.T) {
	withFullDisk(t, func(h *pushingHost) {
		h.watch(time.Minute, KindDiskFull)
		h.locked(func() { h.looks = 0 })
		h.watch(time.Minute, KindDiskFull)
		h.locked(func() { testutil.Equal(h.t, h.looks, int(time.Minute/minRenewal)) })
	})
}

func TestPush_AChangeWithoutAnEventIsFound(t *testing.T) {
	withFullDisk(t, func(h *pushingHost) {
		for i := range 200 { // so many hosts that renewals are rare
			h.monitor.Receive(fmt.Sprint("other", i), Push{"a", new(Report)})
		}
		h.locked(func() { h.full = false })
		time.Sleep(time.Second) // a new report is soon made again
		h.locked(func() { testutil.Equal(h.t, h.reports, 3) })

		time.Sleep(maxRenewal)
		h.locked(func() { h.full = true })
		time.Sleep(lookEvery)
		h.locked(func() { testutil.Equal(h.t, h.reports, 4) })
	})
}

func TestPush_ManyEventsCostFewLooks(t *testing.T) {
	withFullDisk(t, func(h *pushingHost) {
		h.locked(func() { h.looks = 0 })
		for range 1000 {
			h.changed.Fire()
			time.Sleep(time.Millisecond)
		}
		h.locked(func() { testutil.Equal(h.t, h.looks <= int(time.Second/minLookGap)+1, true) })
	})
}

func TestPush_ANewOrRestartedLeaderMissesNothing(t *testing.T) {
	for leader, pushedAfter := range map[string]time.Duration{"s1": minRenewal, "s2": Interval} {
		withFullDisk(t, func(h *pushingHost) {
			if h.elect(leader); leader != "s1" { // a restart may go unnoticed
				h.changed.Fire()
			}
			h.watch(0, KindDiskFull)
			h.watch(pushedAfter, KindDiskFull)
			h.locked(func() { testutil.Equal(h.t, h.reports, 3) })
		})
	}
}

func TestPush_AHostThatCannotPushIsPolled(t *testing.T) {
	withFullDisk(t, func(h *pushingHost) {
		h.locked(func() { h.refused = true })
		h.watch(5*time.Minute, KindDiskFull)
		h.locked(func() { h.full = false })
		h.watch(time.Second)
		h.locked(func() { testutil.Equal(h.t, h.sent < 40, true) })
	})
}

func TestPush_AHostHangsReturnsAndLeaves(t *testing.T) {
	withFullDisk(t, func(h *pushingHost) {
		h.locked(func() { h.hangs = true })
		h.watch(silenceLimit, KindDiskFull)
		h.watch(silenceLimit, KindDiskFull, KindStaleReplica)
		h.locked(func() { h.hangs = false })
		h.watch(time.Minute, KindDiskFull)
		h.left = true
		h.watch(time.Second)
	})
}

func TestPush_TheNextListLacksWhatWasDismissed(t *testing.T) {
	withFullDisk(t, func(h *pushingHost) {
		testutil.NoError(h.t, h.monitor.Dismiss(h.t.Context(), Problem{Kind: KindCrash, Node: "Web"}))
		h.watch(0)
	})
}

func TestPush_AHostSpeaksOnlyForItself(t *testing.T) {
	withFullDisk(t, func(h *pushingHost) {
		r := new(Report)
		r.Add("stranger", Disk("/", 0, 1<<30))
		h.monitor.Receive("web", Push{"a", r})
		h.monitor.Receive("stranger", Push{"a", r})
		h.watch(time.Second)
	})
}
