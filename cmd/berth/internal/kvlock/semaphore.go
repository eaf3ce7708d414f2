package kvlock

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"berth/internal/apitypes"
	"berth/internal/client"
)

// semaphore is the recipe for several holders. Each contender acquires a key that is named after its session, which shows
// that it is alive. The key lockKey lists the holders.
type semaphore struct {
	cfg Config
	kv  client.KV
	dir string // empty, or with a slash at its end
}

// slots is a semaphore as it was read. The exported fields are the value of lockKey.
type slots struct {
	Limit   int
	Holders map[string]bool

	alive    map[string]bool // by session
	modified uint64          // 0: lockKey does not exist
	next     uint64          // the index at which to wait for a change
}

func (s slots) heldBy(session string) bool { return s.Holders[session] && s.alive[session] }

func (s semaphore) try(ctx context.Context, session string) (bool, uint64, error) {
	now, err := s.read(ctx, 0)
	if err != nil || now.heldBy(session) {
		return err == nil, 0, err
	}
	if now.Limit != s.cfg.Limit {
		return false, 0, conflictError(fmt.Sprintf("the semaphore has the limit %d, not %d", now.Limit, s.cfg.Limit))
	}
	if !now.alive[session] {
		if ok, err := s.cfg.claim(ctx, s.dir+session, apitypes.SemaphoreFlag, session); !ok {
			return false, now.next, err
		}
	}
	delete(now.Holders, session)
	if err := s.prune(ctx, now, session); err != nil || len(now.Holders) >= s.cfg.Limit {
		return false, now.next, err
	}
	now.Holders[session] = true
	held, err := s.write(ctx, now)
	return held, now.next, err
}

func (s semaphore) holds(ctx context.Context, session string, index uint64) (bool, uint64, error) {
	now, err := s.read(ctx, index)
	return now.heldBy(session), now.next, err
}

func (s semaphore) release(ctx context.Context, session string) error {
	for done := false; !done; {
		now, err := s.read(ctx, 0)
		if err != nil {
			return err
		}
		listed := now.Holders[session]
		delete(now.Holders, session)
		_ = s.prune(ctx, now, session) // it fails if this session has ended, and the next contender repeats it
		switch {
		case now.modified > 0 && len(now.Holders) == 0: // an unused semaphore would hold the next user to its limit
			done, err = s.kv.Delete(ctx, s.dir+lockKey, client.DeleteOptions{CAS: &now.modified})
		case listed:
			done, err = s.write(ctx, now)
		default:
			done = true
		}
		if err != nil {
			return err
		}
	}
	_, err := s.kv.Delete(ctx, s.dir+session, client.DeleteOptions{})
	return err
}

// prune takes out of now.Holders those whose session has ended, and whose lock delay is over. A slot has no lock delay,
// but the holder's own key does. So the slot is free when that key can be acquired.
func (s semaphore) prune(ctx context.Context, now slots, session string) error {
	for holder := range now.Holders {
		if now.alive[holder] {
			continue
		}
		over, err := s.lockDelayOver(ctx, holder, session)
		if err != nil {
			return err
		}
		if over {
			delete(now.Holders, holder)
		}
	}
	return nil
}

func (s semaphore) lockDelayOver(ctx context.Context, holder, session string) (bool, error) {
	if holder == "" || strings.ContainsAny(holder, "./") { // not a session, so its key would not be a contender's
		return true, nil
	}
	if ok, err := s.cfg.claim(ctx, s.dir+holder, apitypes.SemaphoreFlag, session); !ok {
		return false, err
	}
	return s.kv.Delete(ctx, s.dir+holder, client.DeleteOptions{})
}

func (s semaphore) read(ctx context.Context, index uint64) (slots, error) {
	entries, next, err := s.kv.Wait(ctx, s.dir, true, index)
	if err != nil {
		return slots{}, err
	}
	now := slots{Limit: s.cfg.Limit, alive: map[string]bool{}, next: next}
	for _, kv := range entries {
		switch {
		case kv.Key == s.dir+lockKey:
			if kv.Flags != apitypes.SemaphoreFlag {
				return slots{}, errNotALock
			}
			if err := json.Unmarshal(kv.Value, &now); err != nil {
				return slots{}, conflictError(fmt.Sprintf("semaphore %s: %v", kv.Key, err))
			}
			now.modified = kv.ModifyIndex
		case kv.Session != "":
			now.alive[kv.Session] = true
		}
	}
	if now.Holders == nil {
		now.Holders = map[string]bool{}
	}
	return now, nil
}

// write reports false if another contender has changed the holders since they were read.
func (s semaphore) write(ctx context.Context, now slots) (bool, error) {
	text, err := json.Marshal(now)
	if err != nil {
		return false, err
	}
	return s.kv.Put(ctx, s.dir+lockKey, text, client.PutOptions{Flags: apitypes.SemaphoreFlag, CAS: &now.modified})
}
