package kvcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/client"
)

// Flags of the keys of locks and semaphores. They are the same as in Consul's client library, so that both
// can share a lock.
const (
	mutexFlag     = 0x2ddccbc058a50c18
	semaphoreFlag = 0xe0f69a2baa414de0
)

const (
	lockTTL   = 15 * time.Second // of the session
	lockRetry = 5 * time.Second  // pause after a failed attempt, for example during the lock-delay
	lockKey   = ".lock"
)

// locker acquires a lock, or one of limit slots of a semaphore, below a prefix.
type locker struct {
	cl      *client.Client
	prefix  string
	name    string
	limit   int
	session string
}

var errLockConflict = errors.New("the key exists and is not a lock: choose another prefix")

// begin creates the session for the lock.
func (l *locker) begin(ctx context.Context) error {
	o := client.SessionOptions{Name: l.name, TTL: lockTTL.String()}
	if l.limit > 1 {
		o.Behavior = berth.SessionDelete // a contender that is killed leaves no key behind
	}
	id, err := l.cl.Session().Create(ctx, o)
	if err != nil {
		return fmt.Errorf("create session: %w", err)
	}
	l.session = id
	return nil
}

// renew keeps the session alive until ctx ends.
func (l *locker) renew(ctx context.Context) {
	for backoff.Sleep(ctx, lockTTL/2) == nil {
		// If renewals keep failing, the session ends, and held reports that the lock is lost.
		_ = l.cl.Session().Renew(ctx, l.session)
	}
}

// key cleans the path as Consul's client does, so that both contend for the same key.
func (l *locker) key(name string) string {
	return strings.TrimPrefix(path.Join(l.prefix, name), "/")
}

// acquire waits until the lock is held or ctx ends.
func (l *locker) acquire(ctx context.Context) error {
	if l.limit > 1 {
		return l.acquireSlot(ctx)
	}
	var index uint64
	for {
		entries, next, err := l.cl.KV().Wait(ctx, l.key(lockKey), false, index)
		if err != nil {
			return err
		}
		index = next
		if len(entries) > 0 {
			if entries[0].Flags != mutexFlag {
				return errLockConflict
			}
			if s := entries[0].Session; s != "" && s != l.session {
				continue // another session has the lock: wait for a change
			}
		}
		ok, err := l.cl.KV().Put(ctx, l.key(lockKey), nil, client.PutOptions{Flags: mutexFlag, Acquire: l.session})
		if err != nil || ok {
			return err
		}
		if err := backoff.Sleep(ctx, lockRetry); err != nil {
			return err
		}
		index = 0
	}
}

// holders is the value of the key for a semaphore.
type holders struct {
	Limit   int
	Holders map[string]bool
}

// acquireSlot creates a key for this session, and then adds the session to the holders when there are fewer
// than limit.
func (l *locker) acquireSlot(ctx context.Context) error {
	if ok, err := l.cl.KV().Put(ctx, l.key(l.session), nil, client.PutOptions{Flags: semaphoreFlag, Acquire: l.session}); err != nil || !ok {
		return errors.Join(err, errors.New("the session ended before the semaphore was entered"))
	}
	var index uint64
	for {
		state, at, next, err := l.slots(ctx, index)
		if err != nil {
			return err
		}
		if state.Limit != l.limit {
			return fmt.Errorf("the semaphore has the limit %d, not %d", state.Limit, l.limit)
		}
		if len(state.Holders) < state.Limit {
			state.Holders[l.session] = true
			ok, err := l.writeSlots(ctx, state, at)
			if err != nil || ok {
				return err
			}
			index = 0 // another client has changed the semaphore: read it again
			continue
		}
		index = next
	}
}

// slots reads the semaphore, without holders whose session has ended. at is the index for writeSlots, next
// the one for waiting.
func (l *locker) slots(ctx context.Context, index uint64) (state holders, at, next uint64, err error) {
	entries, next, err := l.cl.KV().Wait(ctx, strings.TrimSuffix(l.key(lockKey), lockKey), true, index)
	state = holders{Limit: l.limit, Holders: map[string]bool{}}
	if err != nil {
		return state, 0, 0, err
	}
	alive := map[string]bool{}
	for _, kv := range entries {
		switch {
		case kv.Key == l.key(lockKey):
			at = kv.ModifyIndex
			if kv.Flags != semaphoreFlag {
				return state, 0, 0, errLockConflict
			}
			if err := json.Unmarshal(kv.Value, &state); err != nil {
				return state, 0, 0, fmt.Errorf("semaphore %s: %w", kv.Key, err)
			}
		case kv.Session != "":
			alive[kv.Session] = true
		}
	}
	if state.Holders == nil {
		state.Holders = map[string]bool{}
	}
	maps.DeleteFunc(state.Holders, func(session string, _ bool) bool { return !alive[session] })
	return state, at, next, nil
}

func (l *locker) writeSlots(ctx context.Context, state holders, at uint64) (bool, error) {
	text, err := json.Marshal(state)
	if err != nil {
		return false, err
	}
	return l.cl.KV().Put(ctx, l.key(lockKey), text, client.PutOptions{Flags: semaphoreFlag, CAS: &at})
}

// held waits until ctx ends, and returns an error when the lock is lost. It also counts as lost after more than
// retries failed requests in a row.
func (l *locker) held(ctx context.Context, retries int) error {
	var index uint64
	for failures := 0; ; {
		ok, next, err := l.holds(ctx, index)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			if failures++; failures > retries {
				return fmt.Errorf("lock cannot be watched any more: %w", err)
			}
			if backoff.Sleep(ctx, time.Second) != nil {
				return nil
			}
			continue
		case !ok:
			return errors.New("lock lost")
		}
		failures, index = 0, next
	}
}

func (l *locker) holds(ctx context.Context, index uint64) (bool, uint64, error) {
	if l.limit > 1 {
		state, _, next, err := l.slots(ctx, index)
		return state.Holders[l.session], next, err
	}
	entries, next, err := l.cl.KV().Wait(ctx, l.key(lockKey), false, index)
	return len(entries) > 0 && entries[0].Session == l.session, next, err
}

// release releases the lock and removes keys that are no longer used.
func (l *locker) release(ctx context.Context) {
	if l.limit > 1 {
		for range 5 {
			state, at, _, err := l.slots(ctx, 0)
			if err != nil || !state.Holders[l.session] {
				break
			}
			delete(state.Holders, l.session)
			if ok, err := l.writeSlots(ctx, state, at); ok || err != nil {
				break
			}
		}
		_, _ = l.cl.KV().Delete(ctx, l.key(l.session), client.DeleteOptions{})
		// An unused semaphore would hold the next user to its limit.
		if state, at, _, err := l.slots(ctx, 0); err == nil && at > 0 && len(state.Holders) == 0 {
			l.remove(ctx, at)
		}
	} else if ok, err := l.cl.KV().Put(ctx, l.key(lockKey), nil, client.PutOptions{Flags: mutexFlag, Release: l.session}); err == nil && ok {
		entries, _, err := l.cl.KV().Wait(ctx, l.key(lockKey), false, 0)
		if err == nil && len(entries) > 0 && entries[0].Session == "" {
			l.remove(ctx, entries[0].ModifyIndex)
		}
	}
	_ = l.cl.Session().Destroy(ctx, l.session)
}

// remove deletes the lock's key unless it has changed since index.
func (l *locker) remove(ctx context.Context, index uint64) {
	_, _ = l.cl.KV().Delete(ctx, l.key(lockKey), client.DeleteOptions{CAS: &index})
}
