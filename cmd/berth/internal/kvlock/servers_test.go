package kvlock_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/signal"
	"berth/store/state"
)

// servers has the real state machine behind the requests of a lock. It expires a session at the earliest time that the
// API allows, after one TTL, and frees the keys of its lease.
type servers struct {
	mu      sync.Mutex
	state   *state.Store
	index   uint64
	timers  map[string]*time.Timer
	changed signal.Broadcast
	older   bool // as 0.6.0: a session lives for two TTLs, and there are no leases
}

func (s *servers) write(f func(tx *state.Tx, now int64)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
	tx := s.state.Begin()
	f(tx, time.Now().UnixNano())
	tx.Commit(s.index)
	s.changed.Fire()
}

func (s *servers) catalog(op berth.CatalogOp) {
	s.write(func(tx *state.Tx, now int64) { tx.Catalog(s.index, now, []berth.CatalogOp{op}) })
}

func (s *servers) setHealth(node, status string) {
	check := &berth.Check{Node: node, CheckID: berth.NodeHealthCheckID, Status: status}
	s.catalog(berth.CatalogOp{Register: &berth.Registration{Node: node, Address: "127.0.0.1", Check: check}})
}

func (s *servers) serve(node string, w http.ResponseWriter, r *http.Request) {
	var out any
	var err error
	if id, ok := strings.CutPrefix(r.URL.Path, "/v1/session/renew/"); ok {
		if !s.renew(id) {
			w.WriteHeader(http.StatusNotFound)
		}
	} else if id, ok := strings.CutPrefix(r.URL.Path, "/v1/session/destroy/"); ok {
		s.destroy(id)
	} else if key, ok := strings.CutPrefix(r.URL.Path, "/v1/kv/"); !ok {
		out, err = s.create(node, r)
	} else if r.Method == http.MethodGet {
		out = s.read(key, w, r)
	} else {
		out, err = s.change(key, r)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	_ = json.NewEncoder(w).Encode(out)
}

func (s *servers) create(node string, r *http.Request) (_ any, err error) {
	asked := apitypes.SessionRequest{NodeChecks: []string{berth.NodeHealthCheckID}, LockDelay: new(apitypes.LockDelay(15 * time.Second))}
	if err := json.NewDecoder(r.Body).Decode(&asked); err != nil {
		return nil, err
	}
	if lease := r.URL.Query().Get("lease"); lease != "" && !s.older {
		asked.TTL, asked.Behavior = lease, berth.SessionRelease
	}
	if ttl, _ := time.ParseDuration(asked.TTL); ttl != 0 && (ttl < 10*time.Second || ttl > 24*time.Hour) {
		return nil, fmt.Errorf("invalid TTL %v", ttl)
	}
	x := &berth.Session{ID: berth.NewUUID(), Node: node, TTL: asked.TTL, Behavior: asked.Behavior,
		NodeChecks: asked.NodeChecks, LockDelay: int64(*asked.LockDelay)}
	s.write(func(tx *state.Tx, now int64) { err = tx.SessionCreate(s.index, now, x) })
	s.renew(x.ID)
	return apitypes.Created{ID: x.ID}, err
}

func (s *servers) renew(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, x := s.state.Read().Session(nil, id)
	if x == nil {
		return false
	}
	if timer := s.timers[id]; timer != nil {
		timer.Stop()
	}
	if ttl, _ := time.ParseDuration(x.TTL); s.older {
		s.timers[id] = time.AfterFunc(2*ttl, func() { s.destroy(id) })
	} else {
		s.timers[id] = time.AfterFunc(ttl, func() { s.expire(id, ttl) })
	}
	return true
}

func (s *servers) expire(id string, ttl time.Duration) {
	s.write(func(tx *state.Tx, now int64) {
		for key := range s.state.Read().KVHeldBy(id) {
			if noted, lease := apitypes.ReadLeaseNote(key.Value); noted == id && lease <= ttl {
				_, _ = tx.KV(s.index, now, berth.KVOp{Verb: berth.KVDelete, Entry: *key})
			}
		}
		tx.SessionDestroy(s.index, now, id)
	})
}

func (s *servers) destroy(id string) {
	s.write(func(tx *state.Tx, now int64) { tx.SessionDestroy(s.index, now, id) })
}

func (s *servers) read(prefix string, w http.ResponseWriter, r *http.Request) []*berth.KVEntry {
	for {
		changed := s.changed.Wait()
		index, entries := s.state.Read().KVList(nil, prefix)
		if text := fmt.Sprint(max(index, 1)); text != r.URL.Query().Get("index") || !signal.Await(r.Context(), changed) {
			w.Header().Set("X-Consul-Index", text)
			return entries
		}
	}
}

func (s *servers) change(key string, r *http.Request) (ok bool, err error) {
	q := r.URL.Query()
	op := berth.KVOp{Verb: berth.KVDelete, Entry: berth.KVEntry{Key: key, Session: q.Get("acquire") + q.Get("release")}}
	op.Entry.Value, _ = io.ReadAll(r.Body)
	op.Entry.Flags, _ = strconv.ParseUint(q.Get("flags"), 10, 64)
	op.Entry.ModifyIndex, _ = strconv.ParseUint(q.Get("cas"), 10, 64)
	switch {
	case q.Has("acquire"):
		op.Verb = berth.KVLock
	case q.Has("release"):
		op.Verb = berth.KVUnlock
	case r.Method == http.MethodPut:
		op.Verb = berth.KVCAS
	case q.Has("cas"):
		op.Verb = berth.KVDeleteCAS
	}
	s.write(func(tx *state.Tx, now int64) { ok, err = tx.KV(s.index, now, op) })
	return ok, err
}
