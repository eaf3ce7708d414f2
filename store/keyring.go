package store

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/store/internal/roster"
	"berth/store/internal/rpc"
)

// Keyring runs list, install, use or remove on the LAN pools of all datacenters and on the WAN pool. With localOnly it lists
// only this agent's keys. The response of a pool has the pool's errors.
func (r *router) Keyring(ctx context.Context, op, key string, relay int, localOnly bool) ([]berth.KeyringResponse, error) {
	req := rpc.KeyringRequest{Op: op, Key: key, Relay: relay, LocalOnly: localOnly}
	if localOnly && op != "list" {
		return nil, berth.Invalid("local-only can only be used with keyring list")
	}
	if done, err := r.role.editKeys(ctx, req); done {
		return nil, err
	}
	out := r.keyringHere(req)
	if localOnly || r.directory.WAN == nil {
		return out, nil
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, dc := range r.directory.Datacenters()[1:] {
		wg.Go(func() {
			var resp berth.KeyringResponse
			err := r.tryDatacenter(dc, func(to remote) error {
				return r.rpc.CallJSON(ctx, http.MethodPost, to.addr, "/internal/store/keyring", req, &resp, time.Minute)
			})
			if err != nil {
				resp = berth.KeyringResponse{Datacenter: dc, Error: err.Error()}
			}
			mu.Lock()
			out = append(out, resp)
			mu.Unlock()
		})
	}
	wg.Wait()
	return out, nil
}

func (s *server) editKeys(ctx context.Context, q rpc.KeyringRequest) (done bool, err error) {
	if q.Op == "list" || s.credentials.Roster() == nil {
		return false, nil
	}
	if err = s.rosterServer.Edit(ctx, roster.Edit{Keyring: &q}); err == nil {
		s.awaitKeys(ctx)
	}
	return true, err
}

// keySettle is the time that living members usually need to fetch new keys. A query that is sent earlier may be lost
// on them, and then waits for its timeout.
const keySettle = 300 * time.Millisecond

const keyWait = 3 * time.Second

// awaitKeys waits a little for all living members to have the roster's keys. The others catch up by themselves.
func (s *server) awaitKeys(ctx context.Context) {
	want := s.credentials.Roster().GossipKeys
	lags := func(pool berth.KeyringResponse) bool {
		missing := func(key string) bool { return pool.Keys[key] != pool.NumNodes }
		return pool.PrimaryKeys[want[0]] != pool.NumNodes || len(pool.Keys) != len(want) || slices.ContainsFunc(want, missing)
	}
	ctx, done := context.WithTimeout(ctx, keyWait)
	go func() { // serf's query cannot be cancelled, and waits 15 s and more for a member that has just died
		defer done()
		for backoff.Sleep(ctx, keySettle) == nil {
			if pools, _ := s.Keyring(ctx, "list", "", 0, false); !slices.ContainsFunc(pools, lags) {
				return
			}
		}
	}()
	<-ctx.Done()
}

// keyringHere runs the operation on the pools that this agent is in.
func (r *router) keyringHere(q rpc.KeyringRequest) []berth.KeyringResponse {
	var out []berth.KeyringResponse
	if r.directory.WAN != nil {
		out = append(out, r.directory.WAN.Keyring(q.Op, q.Key, q.Relay, q.LocalOnly))
	}
	return append(out, r.directory.LAN.Keyring(q.Op, q.Key, q.Relay, q.LocalOnly))
}
