package kvlock_test

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/cmd/berth/internal/kvlock"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

const stopTime = 6 * time.Second

// fault is what an agent does with a request. serve passes it to the servers.
type fault func(w http.ResponseWriter, r *http.Request, serve func())

func works(_ http.ResponseWriter, _ *http.Request, serve func()) { serve() }
func hangs(_ http.ResponseWriter, r *http.Request, _ func())     { <-r.Context().Done() }
func isDown(http.ResponseWriter, *http.Request, func())          { panic(http.ErrAbortHandler) }

func responds(status int) fault {
	return func(w http.ResponseWriter, _ *http.Request, _ func()) { w.WriteHeader(status) }
}

func lateBy(d time.Duration) fault {
	return func(_ http.ResponseWriter, r *http.Request, serve func()) {
		serve()
		_ = backoff.Sleep(r.Context(), d)
	}
}

// deposed acknowledges renewals, but cannot read consistently.
func deposed(w http.ResponseWriter, r *http.Request, _ func()) {
	if !strings.Contains(r.URL.Path, "/renew/") {
		w.WriteHeader(http.StatusInternalServerError)
	}
}

var outages = map[string]fault{
	"hangs": hangs, "down": isDown, "500": responds(500), "429": responds(429), "deposed leader": deposed,
}

// contest is a lock, or a semaphore with one free slot. It fails the test if too many contenders work at once.
type contest struct {
	servers
	t       *testing.T
	limit   int
	working atomic.Int32
}

func eachKind(t *testing.T, name string, test func(*contest)) {
	for _, limit := range []int{1, 2} {
		t.Run(fmt.Sprint(name, " limit ", limit), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &contest{t: t, limit: limit, servers: servers{state: state.New(nil), timers: map[string]*time.Timer{}}}
				if limit > 1 {
					c.start("bystander", nil)
				}
				test(c)
			})
		})
	}
}

type contender struct {
	node  string
	fault atomic.Pointer[fault]
	phase atomic.Value
	stop  func()
}

func (x *contender) agent(f fault) { x.fault.Store(&f) }

// connect lets a fault also catch the blocking queries that are under way.
func (c *contest) connect(x *contender) *client.Client {
	return client.InProcess(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for r.URL.Query().Has("index") && r.Context().Err() == nil {
			before, changed := x.fault.Load(), c.changed.Wait()
			if index, _ := c.state.Read().KVList(nil, "job/"); fmt.Sprint(index) != r.URL.Query().Get("index") {
				break
			}
			if _ = backoff.SleepOr(r.Context(), 100*time.Millisecond, changed); x.fault.Load() != before {
				r.URL.RawQuery = ""
			}
		}
		(*x.fault.Load())(w, r, func() { c.serve(x.node, w, r) })
	}))
}

func (c *contest) start(node string, retries *int) *contender {
	c.setHealth(node, berth.StatusPassing)
	x := &contender{node: node}
	x.agent(works)
	x.phase.Store("waits")
	l, err := kvlock.Open(c.t.Context(), kvlock.Config{
		Agent: c.connect(x), Prefix: "job", Limit: c.limit, StopTime: stopTime, Retries: retries, OnOutage: func(error) {},
	})
	testutil.NoError(c.t, err)
	x.stop = signal.Start(c.t.Context(), func(ctx context.Context) {
		defer l.Close(ctx)
		defer x.phase.Store("ended")
		if _, err := l.Acquire(ctx); err != nil {
			return
		}
		x.phase.Store("holds")
		if int(c.working.Add(1)) > c.limit {
			c.t.Errorf("%s is one holder too many", node)
		}
		_ = l.Hold(ctx, func(time.Time) {})
		x.phase.Store("stops")
		_ = backoff.Sleep(ctx, stopTime-time.Millisecond)
		c.working.Add(-1)
	})
	c.t.Cleanup(x.stop)
	time.Sleep(1250 * time.Millisecond)
	return x
}

// acquire leaves the rest to its caller.
func (c *contest) acquire(node string, retries int) (*contender, *kvlock.Lock) {
	c.setHealth(node, berth.StatusPassing)
	x := &contender{node: node}
	x.agent(works)
	l, err := kvlock.Open(c.t.Context(), kvlock.Config{Agent: c.connect(x), Prefix: "job", Limit: c.limit, Retries: &retries})
	testutil.NoError(c.t, err)
	_, err = l.Acquire(c.t.Context())
	testutil.NoError(c.t, err)
	return x, l
}

func (c *contest) after(d time.Duration, x *contender, phase string) {
	c.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	if got := x.phase.Load(); got != phase {
		c.t.Fatalf("%s: got %q, want %q", x.node, got, phase)
	}
}

func TestHolder_EndsBeforeItsSessionCanExpire(t *testing.T) {
	for name, outage := range outages {
		eachKind(t, name, func(c *contest) {
			holder, waiter := c.start("a", nil), c.start("b", nil)
			holder.agent(outage)
			c.after(14500*time.Millisecond, holder, "ended")
			c.after(21*time.Second, waiter, "holds")
		})
	}
}

func TestHolder_CountsFromTheStartOfARenewal(t *testing.T) {
	eachKind(t, "", func(c *contest) {
		holder := c.start("a", nil)
		holder.agent(lateBy(3 * time.Second))
		c.after(time.Minute, holder, "holds")
		holder.agent(hangs)
		c.after(12*time.Second, holder, "ended") // the last read belongs to a renewal that began 3 s before
	})
}

func TestHolder_EndsBeforeItsSuccessorIfItsNodeIsRemoved(t *testing.T) {
	for within, retries := range map[time.Duration]*int{21: nil, 66: new(52), 135: new(53), 325: new(300)} {
		eachKind(t, (within * time.Second).String(), func(c *contest) {
			holder, waiter := c.start("a", retries), c.start("b", nil)
			holder.agent(hangs)
			c.catalog(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "a"}})
			c.after(within*time.Second, waiter, "holds")
		})
	}
}

func TestLock_PassesOnOneLockDelayAfterItsHostHasFailed(t *testing.T) {
	eachKind(t, "", func(c *contest) {
		holder, waiter := c.start("a", nil), c.start("b", nil)
		holder.agent(hangs)
		c.setHealth("a", berth.StatusCritical)
		c.after(20*time.Second, waiter, map[int]string{1: "holds", 2: "waits"}[c.limit])
	})
}

// The limits are the waits of 0.6.0's own contenders.
func TestSuccessor_WaitsNoLongerThanBeforeUnderAnOlderLeader(t *testing.T) {
	for retries, within := range map[int]time.Duration{3: 20, 60: 330, 1000: 3920} {
		eachKind(t, fmt.Sprint(retries), func(c *contest) {
			c.mu.Lock()
			c.older = true
			c.mu.Unlock()
			holder, waiter := c.start("a", &retries), c.start("b", &retries)
			holder.agent(hangs)
			c.setHealth("a", berth.StatusCritical)
			within := within
			if c.limit > 1 { // gossip frees no slot
				within = max(within, 50)
			}
			c.after(within*time.Second, waiter, "holds")
		})
	}
}

func TestHolder_RidesOutARestart(t *testing.T) {
	for name, outage := range outages {
		eachKind(t, name, func(c *contest) {
			holder := c.start("a", nil)
			holder.agent(outage)
			if c.limit > 1 {
				c.setHealth("a", berth.StatusCritical)
			}
			time.Sleep(7 * time.Second)
			holder.agent(works)
			c.after(time.Minute, holder, "holds")
		})
	}
}

func TestHolder_RetriesAsOftenAsAsked(t *testing.T) {
	for _, retries := range []int{1, 30, 120} {
		eachKind(t, fmt.Sprint(retries), func(c *contest) {
			holder := c.start("a", &retries)
			holder.agent(isDown)
			c.after(time.Duration(retries)*time.Second-time.Millisecond, holder, "holds")
			c.after(time.Second, holder, "stops")
		})
	}
}

func TestHolder_RidesOutItsRetriesWhileItsHostIsFailed(t *testing.T) {
	for _, retries := range []int{8, 30, 120, 86392, 86393, math.MaxInt} {
		eachKind(t, fmt.Sprint(retries), func(c *contest) {
			holder, waiter := c.start("a", &retries), c.start("b", nil)
			holder.agent(hangs)
			c.setHealth("a", berth.StatusCritical)
			time.Sleep(time.Duration(min(retries, 200)) * time.Second)
			holder.agent(works)
			c.after(time.Minute, holder, "holds")
			holder.stop()
			c.after(0, waiter, "holds")
		})
	}
}

func TestLongLease_EndsWithoutALastingWaiter(t *testing.T) {
	eachKind(t, "", func(c *contest) {
		c.start("a", new(120)).agent(isDown)
		time.Sleep(200 * time.Second)
		c.start("b", nil).stop()
		time.Sleep(80 * time.Second)
		c.after(0, c.start("c", nil), "holds")
	})
}

func TestLongLease_IsNeverEndless(t *testing.T) {
	eachKind(t, "", func(c *contest) {
		c.start("a", new(math.MaxInt))
		_, sessions := c.state.Read().Sessions(nil, "a")
		testutil.Equal(c.t, sessions[0].TTL, "24h0m0s")
	})
}

func TestLongLease_OutlastsTheHostThatBlocksTheKey(t *testing.T) {
	for within, retries := range map[time.Duration]int{66: 110, 380: 300} {
		eachKind(t, fmt.Sprint(retries), func(c *contest) {
			holder, blocker := c.start("a", &retries), c.start("b", nil)
			holder.agent(hangs)
			c.catalog(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "a"}})
			time.Sleep(66 * time.Second)
			blocker.stop()
			c.catalog(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "b"}})
			c.after(within*time.Second, c.start("c", nil), "holds")
		})
	}
}

func TestHolder_KnowsOfARefusedRelease(t *testing.T) {
	eachKind(t, "", func(c *contest) {
		holder, l := c.acquire("a", 120)
		holder.agent(responds(http.StatusForbidden))
		began := time.Now()
		testutil.Equal(c.t, l.Close(c.t.Context()), false)
		testutil.Equal(c.t, time.Since(began), time.Duration(0))
	})
}

func TestLongLease_EndsWhenItsHolderHearsOfTheLoss(t *testing.T) {
	eachKind(t, "", func(c *contest) {
		_, waiter := c.start("a", new(1000)), c.start("b", nil)
		c.catalog(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "a"}})
		c.after(66*time.Second, waiter, "holds")
	})
}

func TestHolder_ReleasesAfterARestart(t *testing.T) {
	eachKind(t, "", func(c *contest) {
		holder, waiter := c.start("a", nil), c.start("b", nil)
		holder.agent(isDown)
		time.AfterFunc(3*time.Second, func() { holder.agent(works) })
		holder.stop()
		c.after(0, waiter, "holds")
	})
}

func TestHolder_ReleasesAfterAnOutageThatItMayRideOut(t *testing.T) {
	for name, outage := range map[string]fault{"down": isDown, "hanging": hangs} {
		eachKind(t, name, func(c *contest) {
			holder, l := c.acquire("a", 120)
			waiter := c.start("b", nil)
			holder.agent(outage)
			time.AfterFunc(100*time.Second, func() { holder.agent(works) })
			testutil.Equal(c.t, l.Close(c.t.Context()), true)
			c.after(time.Second, waiter, "holds")
		})
	}
}

func TestWaiter_OutlastsItsSession(t *testing.T) {
	for name, outage := range outages {
		eachKind(t, name, func(c *contest) {
			holder, waiter := c.start("a", nil), c.start("b", nil)
			waiter.agent(outage)
			time.Sleep(time.Minute)
			waiter.agent(works)
			c.after(20*time.Second, waiter, "waits")
			holder.stop()
			c.after(0, waiter, "holds")
		})
	}
}

func TestWaiter_EndsWhenItsTokenIsRefused(t *testing.T) {
	eachKind(t, "", func(c *contest) {
		_, waiter := c.start("a", nil), c.start("b", nil)
		waiter.agent(responds(http.StatusForbidden))
		c.after(10*time.Second, waiter, "ended")
	})
}

func TestWaiter_ConfirmsALockThatCameLate(t *testing.T) {
	for _, delay := range []time.Duration{8500 * time.Millisecond, 10 * time.Second, time.Minute} {
		eachKind(t, delay.String(), func(c *contest) {
			holder, waiter := c.start("a", nil), c.start("b", nil)
			waiter.agent(func(w http.ResponseWriter, r *http.Request, serve func()) {
				if serve(); r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".lock") {
					waiter.agent(works)
					lateBy(delay)(w, r, func() {})
				}
			})
			holder.stop()
			c.after(time.Minute, waiter, "holds")
		})
	}
}

func TestWaiter_BeginsNoLeaseWithARenewalOfADeposedLeader(t *testing.T) {
	eachKind(t, "", func(c *contest) {
		holder, waiter := c.start("a", nil), c.start("b", new(10))
		waiter.agent(func(w http.ResponseWriter, r *http.Request, serve func()) {
			if !strings.Contains(r.URL.Path, "/renew/") {
				serve()
			}
			if r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, ".lock") {
				waiter.agent(hangs)
			}
		})
		time.Sleep(10 * time.Second)
		holder.stop()
		c.after(time.Second, waiter, "waits")
	})
}

func TestWaiter_DoesNotWaitForAHolderThatDiedLongAgo(t *testing.T) {
	eachKind(t, "", func(c *contest) {
		c.start("a", nil).agent(isDown)
		time.Sleep(time.Minute)
		c.after(0, c.start("b", nil), "holds")
	})
}
