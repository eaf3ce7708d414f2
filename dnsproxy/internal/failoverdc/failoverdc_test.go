package failoverdc

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// errSilent makes a datacenter leave requests without a response.
var errSilent = errors.New("silent")

// federation is a running Follower, and the datacenters that it reads.
type federation struct {
	*Follower
	wanted map[string][]string

	mu        sync.Mutex // guards what follows
	responses map[string]response
	requests  int
	renames   int
}

type response struct {
	entries []*berth.HealthEntry
	err     error
}

func newFederation(t *testing.T) *federation {
	f := &federation{responses: map[string]response{}}
	f.Follower = New(Config{
		Remote:  f,
		Wanted:  func() map[string][]string { return f.wanted },
		Healthy: func(entries []*berth.HealthEntry) bool { return len(entries) > 0 },
		Renamed: func() { f.mu.Lock(); f.renames++; f.mu.Unlock() },
	})
	testutil.Start(t, f.Run)
	return f
}

func (f *federation) Service(ctx context.Context, dc, _ string) ([]*berth.HealthEntry, error) {
	f.mu.Lock()
	r := f.responses[dc]
	f.requests++
	f.mu.Unlock()
	if r.err == errSilent {
		<-ctx.Done()
	}
	return r.entries, r.err
}

func (f *federation) respond(dc string, err error, entries ...*berth.HealthEntry) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.responses[dc] = response{entries, err}
}

// failOver gives the service web these datacenters, and returns the result of Update.
func (f *federation) failOver(datacenters ...string) bool {
	f.wanted = map[string][]string{"web": datacenters}
	defer synctest.Wait()
	return f.Update()
}

// pass lets simulated time pass, and returns the number of requests meanwhile.
func (f *federation) pass(d time.Duration) int {
	count := func() int {
		synctest.Wait()
		f.mu.Lock()
		defer f.mu.Unlock()
		return f.requests
	}
	before := count()
	time.Sleep(d)
	return count() - before
}

func instance() *berth.HealthEntry {
	return &berth.HealthEntry{Service: &berth.ServiceInstance{Name: "web"}}
}

func TestUpdate_KeepsTheSitesThatStayAndStopsTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFederation(t)
		testutil.Equal(t, f.failOver("dc2", "dc3"), true)
		testutil.Equal(t, f.failOver("dc2", "dc3"), false)
		dc3 := f.Of("web")[1]
		testutil.Equal(t, f.failOver("dc3"), true)
		testutil.Equal(t, f.Of("web")[0] == dc3, true)
		testutil.Equal(t, f.pass(IdlePause), 1)
	})
}

func TestUpdate_FollowsNothingWithoutARemote(t *testing.T) {
	f := New(Config{Wanted: func() map[string][]string { return map[string][]string{"web": {"dc2"}} }})
	testutil.Equal(t, f.Update(), false)
	testutil.Equal(t, len(f.All()), 0)
}

func TestUse_RefreshesAtOnceAndThenOftenForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFederation(t)
		f.failOver("dc2")
		f.respond("dc2", nil, instance())
		site := f.Of("web")[0]
		testutil.Equal(t, site.Use(time.Now()).Wait(t.Context()), true)
		testutil.Equal(t, len(site.Last().Entries), 1)
		testutil.Equal(t, site.Use(time.Now()) == nil, true)
		testutil.Equal(t, f.pass(BusyFor), int(BusyFor/BusyPause))
		testutil.Equal(t, f.pass(IdlePause), 1)
	})
}

func TestUse_ASilentDatacenterDelaysAQueryBrieflyAndNoOtherSite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, began := newFederation(t), time.Now()
		f.respond("dc2", errSilent)
		f.failOver("dc2", "dc3")
		testutil.Equal(t, f.Of("web")[1].Last().Reachable, true)
		testutil.Equal(t, f.Of("web")[0].Use(began).Wait(t.Context()), true)
		testutil.Equal(t, time.Since(began), MaxDelay)
	})
}

func TestLast_AfterAFailedRequest(t *testing.T) {
	for _, c := range []struct {
		err     error
		entries int
		refused bool
	}{
		{errors.New("connection refused"), 1, false},
		{berth.ErrACLNotFound, 1, true},
		{berth.ErrNoPath, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFederation(t)
			f.respond("dc2", nil, instance())
			f.failOver("dc2")
			f.respond("dc2", c.err)
			f.pass(IdlePause + time.Minute)
			last := f.Of("web")[0].Last()
			if last.Reachable || len(last.Entries) != c.entries || last.Unusable != time.Minute || (f.Refusal() != nil) != c.refused {
				t.Errorf("after %q: %+v, and the refusal is %v", c.err, last, f.Refusal())
			}
		})
	}
}

func TestHosts_FollowTheInstances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, named := newFederation(t), instance()
		named.Service.Meta = map[string]string{berth.MetaNames: "shop.example.lan."}
		f.respond("dc2", nil, named)
		f.failOver("dc2")
		f.pass(IdlePause)
		testutil.Equal(t, f.Hosts(), map[string]string{"shop.example.lan.": "web"})
		f.respond("dc2", nil)
		f.pass(IdlePause)
		testutil.Equal(t, f.Hosts(), map[string]string{})
		testutil.Equal(t, f.renames, 2)
	})
}
