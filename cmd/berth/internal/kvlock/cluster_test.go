package kvlock_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"berth"
	"berth/agent"
	"berth/cmd/berth/internal/kvlock"
	"berth/httpapi"
	"berth/internal/client"
	"berth/internal/signal"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
)

// site has three real servers and a client with their API, so its sessions expire as users see it.
type site struct {
	*testcluster.Cluster
	t      *testing.T
	limit  int
	agents map[string]*client.Client
}

const theClient = 3

// atSite runs a test for a lock, and for a semaphore with one free slot. The other slot is held on the host of waiters.
func atSite(t *testing.T, name string, test func(s *site, leader, waiters int)) {
	for _, limit := range []int{1, 2} {
		t.Run(fmt.Sprint(name, " limit ", limit), func(t *testing.T) {
			testcluster.Simulate(t, func(t *testing.T) {
				s := &site{t: t, limit: limit, agents: map[string]*client.Client{}}
				s.Cluster = testcluster.New(t, testcluster.Options{Servers: 3, Clients: 1, Handler: s.newAPI})
				s.WaitVoters(3, time.Minute)
				time.Sleep(5 * time.Second) // until the leader has registered all
				leader := s.WaitLeader(time.Minute)
				waiters := (leader + 1) % 3
				if limit > 1 {
					s.contend(waiters, new(1000)).awaitStart()
				}
				test(s, leader, waiters)
			})
		})
	}
}

func (s *site) newAPI(n *testcluster.Node) http.Handler {
	log := testcluster.Of(s.t).Logger()
	local, err := agent.New(agent.Config{Logger: log, Node: n.Name, NodeID: n.ID(), Datacenter: "dc1", Address: n.IP, Catalog: n.Store})
	testutil.NoError(s.t, err)
	api, err := httpapi.New(httpapi.Config{Logger: log, Store: n.Store, Agent: local,
		Self: httpapi.Self{NodeName: n.Name, NodeID: n.ID(), Datacenter: "dc1", PrimaryDatacenter: "dc1"}})
	testutil.NoError(s.t, err)
	s.agents[n.Name] = client.InProcess(api.Handler())
	return api.InternalHandler()
}

// job is a contender, with the times of its command.
type job struct {
	t              *testing.T
	started, ended chan time.Time
	stop           func()
}

func (s *site) contend(node int, retries *int) *job {
	l, err := kvlock.Open(s.t.Context(), kvlock.Config{
		Agent: s.agents[s.Nodes[node].Name], Prefix: "job", Limit: s.limit, StopTime: stopTime, Retries: retries, OnOutage: func(error) {},
	})
	testutil.NoError(s.t, err)
	j := &job{t: s.t, started: make(chan time.Time, 1), ended: make(chan time.Time, 1)}
	j.stop = signal.Start(s.t.Context(), func(ctx context.Context) {
		if _, err := l.Acquire(ctx); err != nil {
			s.t.Log(err)
			return
		}
		j.started <- time.Now()
		_ = l.Hold(ctx, func(time.Time) {})
		j.ended <- time.Now().Add(stopTime)
	})
	s.t.Cleanup(j.stop)
	time.Sleep(200 * time.Millisecond) // for its first attempt
	return j
}

func (j *job) awaitStart() time.Time {
	j.t.Helper()
	select {
	case at := <-j.started:
		return at
	case <-time.After(15 * time.Minute):
		j.t.Fatal("the contender does not get the lock")
		return time.Time{}
	}
}

// succeeds wants the job to start within a time from now, and only after the holder's command is gone.
func (j *job) succeeds(holder *job, seconds int) {
	j.t.Helper()
	began := time.Now()
	started := j.awaitStart()
	if took := started.Sub(began); took > time.Duration(seconds)*time.Second {
		j.t.Errorf("the successor starts after %v, want %d s at most", took, seconds)
	}
	if overlap := (<-holder.ended).Sub(started); overlap > 0 {
		j.t.Errorf("two holders for %v", overlap)
	}
}

func TestSuccessor_WaitsOneLease(t *testing.T) {
	testutil.Long(t)
	for _, retries := range []int{0, 10, 100} {
		for _, onLeader := range []bool{false, true} {
			atSite(t, fmt.Sprint(retries, " on the leader ", onLeader), func(s *site, leader, waiters int) {
				host := map[bool]int{true: leader, false: theClient}[onLeader]
				holder := s.contend(host, &retries)
				holder.awaitStart()
				waiter := s.contend(waiters, nil)
				s.Isolate(host) // before the holder's first renewal
				waiter.succeeds(holder, retries+20)
				s.Heal()
			})
		}
	}
}

func TestSuccessor_OfAHolderThatDiedLongAgoStartsAtOnce(t *testing.T) {
	atSite(t, "", func(s *site, _, waiters int) {
		holder := s.contend(theClient, new(60))
		holder.awaitStart()
		s.Isolate(theClient)
		time.Sleep(70 * time.Second)
		s.contend(waiters, nil).succeeds(holder, 1)
		s.Heal()
	})
}

func TestSuccessor_WaitsOutTheLeaseOfARemovedHost(t *testing.T) {
	testutil.Long(t)
	for _, retries := range []int{10, 53, 130} {
		atSite(t, fmt.Sprint(retries), func(s *site, leader, waiters int) {
			holder := s.contend(theClient, &retries)
			holder.awaitStart()
			waiter := s.contend(waiters, nil)
			s.Isolate(theClient)
			testutil.NoError(s.t, s.Nodes[leader].Deregister(s.t.Context(), &berth.Deregistration{Node: s.Nodes[theClient].Name}))
			waiter.succeeds(holder, retries+20)
			s.Heal()
		})
	}
}

func TestSuccessor_IsNotDelayedByTheRemovalOfADeadHost(t *testing.T) {
	atSite(t, "", func(s *site, leader, waiters int) {
		holder := s.contend(theClient, new(60))
		holder.awaitStart()
		waiter := s.contend(waiters, nil)
		s.Isolate(theClient)
		time.Sleep(40 * time.Second)
		testutil.NoError(s.t, s.Nodes[leader].Deregister(s.t.Context(), &berth.Deregistration{Node: s.Nodes[theClient].Name}))
		waiter.succeeds(holder, 60+20-40)
		s.Heal()
	})
}

// Gossip has ended the session of a lock by then, but not that of a semaphore.
func TestSuccessor_OfAShortLeaseDoesNotWaitAnewAfterAnElection(t *testing.T) {
	atSite(t, "", func(s *site, leader, waiters int) {
		holder := s.contend(theClient, new(3))
		holder.awaitStart()
		waiter := s.contend(waiters, nil)
		s.Isolate(theClient)
		time.Sleep(14 * time.Second)
		s.Isolate(leader)
		waiter.succeeds(holder, map[int]int{1: 14, 2: 23}[s.limit])
		s.Heal()
	})
}

func TestHolder_KeepsItsLeaseThroughItsRetries(t *testing.T) {
	atSite(t, "", func(s *site, _, waiters int) {
		holder := s.contend(theClient, new(40))
		holder.awaitStart()
		waiter := s.contend(waiters, nil)
		time.Sleep(time.Minute)
		s.Isolate(theClient)
		time.Sleep(37 * time.Second) // the agent needs a moment to connect again
		s.Heal()
		time.Sleep(time.Minute)
		testutil.Equal(s.t, len(holder.ended)+len(waiter.started), 0)
	})
}

func TestSuccessor_WithoutRetriesWaitsForTheLockDelay(t *testing.T) {
	atSite(t, "", func(s *site, _, waiters int) {
		holder := s.contend(theClient, nil)
		holder.awaitStart()
		holder.stop() // killed, on a host that lives
		began := time.Now()
		if took := s.contend(waiters, nil).awaitStart().Sub(began); took < 44*time.Second || took > 51*time.Second {
			s.t.Errorf("the successor starts after %v, want two TTLs and the lock delay", took)
		}
	})
}
