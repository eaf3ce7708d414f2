package liveness

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

const (
	interval = time.Second
	timeout  = 500 * time.Millisecond
	grace    = 5 * time.Second
)

// peer is a simulated host, whose gossip address is its name with port 1.
type peer struct {
	status                       berth.MemberStatus
	drops, refuses, ignoresPings bool
	losesPackets                 int // So many of the next connections get no response.
	asked, heard, notInCatalog   bool
}

func (p *peer) powerOff() { p.drops, p.ignoresPings = true, true }
func (p *peer) powerOn()  { *p = peer{status: p.status} }

// world is the Gossip and the catalog of a monitor. A test holds its mutex except while time passes.
type world struct {
	t       *testing.T
	monitor *Monitor

	mu                  sync.Mutex
	peers               map[string]*peer
	leaderless, rejoin  bool
	leads               bool
	leaderMisses        []string
	recorded            []Recorded
	connections, hails  int
	spread, reconnected []string
}

// simulate runs a test in a world with a leader and one healthy peer, whose name is "a".
func simulate(t *testing.T, test func(w *world, a *peer)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, peers: map[string]*peer{}}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.add("self")
		test(w, w.add("a"))
	})
}

func (w *world) add(name string) *peer {
	w.peers[name] = &peer{status: berth.MemberAlive}
	return w.peers[name]
}

func (w *world) lock() (unlock func()) {
	w.mu.Lock()
	return w.mu.Unlock
}

func (w *world) start(last ...Memory) {
	w.monitor = New(Config{
		Self: "self", Gossip: w, Interval: interval, Timeout: timeout, Grace: grace, Rejoin: w.rejoin,
		Leaderless: func() bool { defer w.lock()(); return w.leaderless },
		Leads:      func() bool { defer w.lock()(); return w.leads },
		AskLeader:  func(context.Context, []string) []string { defer w.lock()(); return w.leaderMisses },
		Recorded:   func() []Recorded { defer w.lock()(); return w.recorded },
		Passing:    func(name string) bool { defer w.lock()(); return !w.peers[name].notInCatalog },
		Hearing:    func(name string) (_, _ bool) { defer w.lock()(); return w.peers[name].asked, w.peers[name].heard },
	}, last)
	testutil.Start(w.t, w.monitor.Run)
	w.pass(0)
}

func (w *world) pass(d time.Duration) {
	w.mu.Unlock()
	defer w.mu.Lock()
	time.Sleep(d)
	synctest.Wait()
}

// after lets time pass, and compares the lists that are not empty with want.
func (w *world) after(d time.Duration, want string) {
	w.t.Helper()
	w.pass(d)
	s, _ := w.monitor.Verdicts()
	var got []string
	for status, names := range map[string][]string{"failed": s.Failed, "silent": s.Silent, "suspect": s.Suspect, "unreachable": s.Unreachable} {
		if len(names) > 0 {
			got = append(got, fmt.Sprint(status, names))
		}
	}
	slices.Sort(got)
	testutil.Equal(w.t, strings.Join(got, " "), want)
}

func (w *world) gossipSays(p *peer, status berth.MemberStatus) {
	p.status = status
	w.monitor.MembersChanged()
}

func (w *world) Members() (members []berth.Member) {
	defer w.lock()()
	for name, p := range w.peers {
		if p.status != berth.MemberNone {
			members = append(members, berth.Member{Name: name, Addr: name, Port: 1, Status: p.status})
		}
	}
	return members
}

func (w *world) Connect(ctx context.Context, addr string) error {
	name := strings.TrimSuffix(addr, ":1")
	w.mu.Lock()
	p := *w.peers[name]
	w.peers[name].losesPackets--
	w.connections++
	w.mu.Unlock()
	switch {
	case p.drops, p.losesPackets > 0:
		<-ctx.Done()
		return ctx.Err()
	case p.refuses:
		return syscall.ECONNREFUSED
	}
	return nil
}

func (w *world) Hail(name string) func() bool {
	answered := w.Acknowledges(name, "")
	defer w.lock()()
	w.hails++
	return func() bool { return answered }
}

func (w *world) Acknowledges(name, _ string) bool {
	defer w.lock()()
	return !w.peers[name].ignoresPings
}

func (w *world) Reconnect(addr string) {
	defer w.lock()()
	w.reconnected = append(w.reconnected, addr)
}

func (w *world) Spread(name string) {
	defer w.lock()()
	w.spread = append(w.spread, name)
}

func TestMonitor_CallsHealthyHostsOnlyWithinItsLimits(t *testing.T) {
	for _, c := range []struct {
		leaderless       bool
		hosts, callsEach int
	}{{false, 1, 1}, {false, MaxHosts, 1}, {false, MaxHosts + 1, 0}, {true, rollLimit, 3}, {true, rollLimit + 1, 1}} {
		simulate(t, func(w *world, _ *peer) {
			for i := range c.hosts - 1 {
				w.add(fmt.Sprint("host", i))
			}
			w.leaderless = c.leaderless
			w.start()
			w.after(2*interval, "")
			testutil.Equal(w.t, w.connections, c.hosts*c.callsEach)
		})
	}
}

func TestMonitor_WithALeaderOnlyGossipConfirmsAFailure(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		w.start()
		a.powerOff()
		w.monitor.Doubt("a")
		w.after(timeout, "suspect[a]")
		w.after(grace+interval, "silent[a] suspect[a]")
		w.gossipSays(a, berth.MemberFailed)
		w.after(0, "failed[a] silent[a]")
		w.gossipSays(a, berth.MemberAlive) // Only a response ends the failure.
		w.after(confirmWithin+interval, "failed[a] silent[a] unreachable[a]")
		a.powerOn()
		w.after(interval, "")
	})
}

func TestMonitor_WithoutALeaderSilenceConfirmsAFailure(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		w.start()
		a.powerOff()
		w.leaderless = true
		w.monitor.LookAgain()
		w.after(grace+interval, "suspect[a]")
		w.after(interval, "failed[a] silent[a]")
	})
}

func TestMonitor_SpreadsOnlyItsOwnSuspicionsAndOnlyOnce(t *testing.T) {
	for _, c := range []struct {
		raise  func(*Monitor, string)
		about  string
		spread []string
	}{{(*Monitor).Doubt, "A", []string{"a"}}, {(*Monitor).Doubt, "a:1", []string{"a"}}, {(*Monitor).Rumour, "a", nil}} {
		simulate(t, func(w *world, a *peer) {
			w.start()
			a.powerOff()
			for range 2 {
				c.raise(w.monitor, c.about)
				w.after(2*interval, "suspect[a]")
			}
			testutil.Equal(w.t, w.spread, c.spread)
		})
	}
}

func TestMonitor_SignalsASilentHostButNotLostPackets(t *testing.T) {
	for lost, want := range map[int]bool{2: false, 3: true} {
		simulate(t, func(w *world, a *peer) {
			w.start()
			_, changed := w.monitor.Verdicts()
			a.losesPackets = lost
			w.monitor.Doubt("a")
			w.after(interval, "")
			signalled := false
			select {
			case <-changed:
				signalled = true
			default:
			}
			testutil.Equal(w.t, signalled, want)
		})
	}
}

func TestMonitor_GivesARestartingAgentItsGrace(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		w.start()
		a.refuses = true
		w.monitor.Doubt("a")
		w.after(grace-interval, "")
		w.after(interval, "silent[a] suspect[a]")
		testutil.Equal(w.t, len(w.spread), 0)
	})
}

func TestMonitor_SweepsTheOtherHostsWhenOneGoesSilent(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		b, lossy := w.add("b"), w.add("lossy")
		w.start()
		w.pass(interval)
		a.powerOff()
		b.powerOff()
		lossy.losesPackets = sweepAttempts - 1
		w.monitor.Doubt("a")
		w.after(timeout+interval, "suspect[a]")
		w.after(interval, "suspect[a b]")
	})
}

func TestMonitor_ToleratesAFirewallThatWasAlwaysThere(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		a.drops, a.ignoresPings = true, true
		w.add("udp-only").drops = true
		w.start()
		w.after(timeout, "suspect[a]")
		w.after(confirmWithin, "silent[a] unreachable[a]")
	})
}

func TestMonitor_ReconnectsAFailedMemberThatResponds(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		w.start()
		w.gossipSays(a, berth.MemberFailed)
		w.after(0, "")
		testutil.Equal(w.t, w.reconnected, []string{"a:1"})
	})
}

func TestMonitor_WithoutALeaderAnOpenPortRevivesNoHost(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		w.leaderless, a.status, a.ignoresPings = true, berth.MemberFailed, true
		w.start()
		w.after(interval, "failed[a]")
		a.heard = true
		w.after(interval, "")
	})
}

func TestMonitor_FailsAHostThatLeavesAndForgetsItWithTheCatalog(t *testing.T) {
	simulate(t, func(w *world, a *peer) {
		w.start()
		a.notInCatalog = true
		w.gossipSays(a, berth.MemberLeft)
		w.after(time.Minute, "failed[a]")
		w.gossipSays(a, berth.MemberNone)
		w.after(0, "")
	})
}

func TestMonitor_AwaitsTheReportOfAReturningHostForALimitedTime(t *testing.T) {
	for reports, wait := range map[bool]time.Duration{true: interval, false: 3 * time.Second} {
		simulate(t, func(w *world, a *peer) {
			a.refuses, a.ignoresPings = true, true
			w.start()
			w.pass(grace)
			a.refuses, a.asked = false, true
			w.after(interval, "silent[a] suspect[a]")
			a.heard = reports
			w.after(wait, "")
		})
	}
}

func TestMonitor_RemembersAFailureAcrossARestart(t *testing.T) {
	last := []Memory{{Name: "a", Accepted: "a:1", Failed: true}}
	simulate(t, func(w *world, a *peer) {
		a.powerOff()
		w.start(last...)
		w.after(0, "failed[a]")
		s, _ := w.monitor.Verdicts()
		testutil.Equal(w.t, s.Memory, last)
	})
}

func TestMonitor_CallsRecordedHostsThatGossipLacks(t *testing.T) {
	for _, rejoin := range []bool{false, true} {
		simulate(t, func(w *world, a *peer) {
			w.leaderless, w.rejoin = true, rejoin
			a.status, w.add("no-address").status = berth.MemberNone, berth.MemberNone
			w.start()
			w.recorded = []Recorded{{Name: "a", Addr: "a:1", Failed: true}, {Name: "no-address"}}
			w.monitor.RecordsChanged()
			w.after(grace, "failed[no-address]")
			testutil.Equal(w.t, slices.Contains(w.reconnected, "a:1"), rejoin)
		})
	}
}
