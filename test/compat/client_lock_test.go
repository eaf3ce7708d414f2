package compat

import (
	"testing"
	"time"

	"github.com/hashicorp/consul/api"
)

// exclusive is a lock, or a semaphore with one slot, that tries only once.
type exclusive struct {
	acquire          func(stop <-chan struct{}) (lost <-chan struct{}, err error)
	release, destroy func() error
	session          string
	errInUse         error
}

// newExclusive returns a "lock" or a "semaphore" with a session of its own. Both use the key prefix/.lock.
func newExclusive(t *testing.T, a *agent, kind, prefix string) exclusive {
	t.Helper()
	const wait = 200 * time.Millisecond
	session, _, err := a.Session().CreateNoChecks(nil, nil)
	noError(t, err)
	if kind == "lock" {
		l, err := a.LockOpts(&api.LockOptions{
			Key: prefix + "/.lock", Session: session, LockTryOnce: true, LockWaitTime: wait,
		})
		noError(t, err)
		return exclusive{l.Lock, l.Unlock, l.Destroy, session, api.ErrLockInUse}
	}
	s, err := a.SemaphoreOpts(&api.SemaphoreOptions{
		Prefix: prefix, Limit: 1, Session: session, SemaphoreTryOnce: true, SemaphoreWaitTime: wait,
	})
	noError(t, err)
	return exclusive{s.Acquire, s.Release, s.Destroy, session, api.ErrSemaphoreInUse}
}

// try makes one attempt, and checks whether it has succeeded.
func (e exclusive) try(t *testing.T, want bool) (lost <-chan struct{}) {
	t.Helper()
	lost, err := e.acquire(nil)
	noError(t, err)
	equal(t, lost != nil, want)
	return lost
}

func TestLockAndSemaphore_HandOverAndDestroy(t *testing.T) {
	t.Parallel()
	a := dev(t)
	for _, kind := range []string{"lock", "semaphore"} {
		first, second := newExclusive(t, a, kind, kind), newExclusive(t, a, kind, kind)
		first.try(t, true)
		second.try(t, false)
		equal(t, second.destroy(), second.errInUse)
		noError(t, first.release())
		second.try(t, true)
		noError(t, second.release())
		noError(t, first.destroy())
		equal(t, len(must(a.KV().List(kind, nil))(t)), 0)
	}
}

func TestLockAndSemaphore_HolderLearnsOfLoss(t *testing.T) {
	t.Parallel()
	a := dev(t)
	for _, kind := range []string{"lock", "semaphore"} {
		expelled, erased := newExclusive(t, a, kind, kind+"/a"), newExclusive(t, a, kind, kind+"/b")
		losses := map[string]<-chan struct{}{"session": expelled.try(t, true), "key": erased.try(t, true)}
		_, err := a.Session().Destroy(expelled.session, nil)
		noError(t, err)
		_, err = a.KV().DeleteTree(kind+"/b", nil)
		noError(t, err)
		for what, lost := range losses {
			select {
			case <-lost:
			case <-time.After(time.Minute):
				t.Errorf("the holder of a %s has not noticed that its %s is gone", kind, what)
			}
		}
	}
}

func TestLockAndSemaphore_RefuseEachOthersKeys(t *testing.T) {
	t.Parallel()
	a := dev(t)
	newExclusive(t, a, "lock", "backup").try(t, true)
	_, err := newExclusive(t, a, "semaphore", "backup").acquire(nil)
	equal(t, err, api.ErrSemaphoreConflict)
	newExclusive(t, a, "semaphore", "deploy").try(t, true)
	_, err = newExclusive(t, a, "lock", "deploy").acquire(nil)
	equal(t, err, api.ErrLockConflict)
}

func TestLock_RestartedHolderResumesWithItsSession(t *testing.T) {
	t.Parallel()
	a := dev(t)
	holder := newExclusive(t, a, "lock", "cron")
	holder.try(t, true)
	restarted, err := a.LockOpts(&api.LockOptions{Key: "cron/.lock", Session: holder.session, LockTryOnce: true})
	noError(t, err)
	exclusive{acquire: restarted.Lock}.try(t, true)
	noError(t, restarted.Unlock())
	equal(t, must(a.KV().Get("cron/.lock", nil))(t).Session, "")
}

func TestSession_PeriodicRenewalEndsWithTheSession(t *testing.T) {
	t.Parallel()
	sessions := dev(t).Session()
	id, _, err := sessions.Create(&api.SessionEntry{TTL: "1h"}, nil)
	noError(t, err)
	done := make(chan struct{})
	close(done)
	noError(t, sessions.RenewPeriodic("1h", id, nil, done)) // destroys the session
	equal(t, must(sessions.Info(id, nil))(t), (*api.SessionEntry)(nil))
	equal(t, sessions.RenewPeriodic("2s", id, nil, nil), api.ErrSessionExpired)
}

func TestSession_EndsWithItsServiceCheck(t *testing.T) {
	t.Parallel()
	a := dev(t)
	registerExternal(t, a, "ext1", "10.0.0.1", "cache", "passing")
	entry := &api.SessionEntry{
		Node: "ext1", NodeChecks: []string{"serf-ext1"}, ServiceChecks: []api.ServiceCheck{{ID: "c-ext1"}},
	}
	id, _, err := a.Session().Create(entry, nil)
	noError(t, err)
	equal(t, must(a.Session().Info(id, nil))(t).ServiceChecks, entry.ServiceChecks)
	registerExternal(t, a, "ext1", "10.0.0.1", "cache", "critical")
	equal(t, must(a.Session().Info(id, nil))(t), (*api.SessionEntry)(nil))
}
