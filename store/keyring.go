package store

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
)

// keyringRequest is a keyring operation between servers.
type keyringRequest struct {
	Op, Key   string
	Relay     int
	LocalOnly bool
}

// keyringFile is the file with a pool's keys, or "" when the pool keeps none.
func (c *cluster) keyringFile(file *datadir.Spec) string {
	if c.cfg.Gossip.NoKeyringFile || c.certs.roster().Enforced() || c.certs.lost { // the credentials have the keys
		return ""
	}
	return c.dir.join(file.Name)
}

// Keyring runs list, install, use or remove on the LAN pools of all datacenters and on the WAN pool. With localOnly it lists
// only this agent's keys. The response of a pool has the pool's errors.
func (r *router) Keyring(ctx context.Context, op, key string, relay int, localOnly bool) ([]berth.KeyringResponse, error) {
	req := keyringRequest{op, key, relay, localOnly}
	if localOnly && op != "list" {
		return nil, berth.Invalid("local-only can only be used with keyring list")
	}
	if srv, ok := r.role.(*server); ok && op != "list" && r.certs.roster() != nil {
		if err := srv.editRoster(ctx, rosterEdit{Keyring: &req}); err != nil {
			return nil, err
		}
		srv.awaitKeys(ctx)
		return nil, nil
	}
	out := r.keyringHere(req)
	if localOnly || r.wan == nil {
		return out, nil
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, dc := range r.datacenters()[1:] {
		wg.Go(func() {
			var resp berth.KeyringResponse
			err := r.tryDatacenter(dc, func(to remote) error {
				return r.callJSON(ctx, http.MethodPost, to.addr, "/internal/store/keyring", req, &resp, time.Minute)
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

// keySettle is the time that living members usually need to fetch new keys. A query that is sent earlier may be lost
// on them, and then waits for its timeout.
const keySettle = 300 * time.Millisecond

const keyWait = 3 * time.Second

// awaitKeys waits a little for all living members to have the roster's keys. The others catch up by themselves.
func (s *server) awaitKeys(ctx context.Context) {
	want := s.certs.roster().GossipKeys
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
func (c *cluster) keyringHere(q keyringRequest) []berth.KeyringResponse {
	var out []berth.KeyringResponse
	if c.wan != nil {
		out = append(out, c.wan.Keyring(q.Op, q.Key, q.Relay, q.LocalOnly))
	}
	return append(out, c.lan.Keyring(q.Op, q.Key, q.Relay, q.LocalOnly))
}
