package formation

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/consensus"
	"berth/store/internal/rpc"
	"berth/store/member"
)

// promiseFor is how long a server keeps its promise to let another one bootstrap.
const promiseFor = 10 * time.Second

// bootstrap makes a cluster of servers that meet for the first time.
type bootstrap struct {
	*Formation
	promise
	told    sync.Once             // that there is a cluster already
	callers *signal.Queue[string] // server ports from which raft requests came
	heard   atomic.Bool           // a raft request came since bootstrapAlone last looked
}

// run writes raft's first configuration once the expected servers have met. It ends
// when this server has a configuration, its own or one that a leader sent.
//
// The server with the lowest ID asks all others to promise that they let no other server bootstrap. When it has all
// promises, it writes the configuration, and raft sends the configuration to the others. A server that has been in a
// cluster never promises.
func (b *bootstrap) run(ctx context.Context) error {
	defer b.dropPermission(ctx)
	if b.cfg.Self.BootstrapExpect == 0 || !b.raft.Empty() {
		return nil
	}
	if b.cfg.Self.BootstrapExpect == 1 {
		return b.bootstrapAlone(ctx)
	}
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}
	for b.raft.Empty() {
		changed := b.cfg.Directory.LANChanged.Wait()
		wait := 10 * time.Second
		if set := b.expected(); set != nil && set[0].ID == b.cfg.Self.ID {
			done, err := b.bootstrapWith(ctx, set)
			if err != nil || done {
				return err
			}
			wait = pause.Next()
		}
		if err := backoff.SleepOr(ctx, wait, changed); err != nil {
			return nil // the context ended
		}
	}
	return nil
}

// expected is the set of servers to start with, lowest ID first; nil while some are missing.
func (b *bootstrap) expected() []member.Server {
	var set []member.Server
	for _, srv := range b.cfg.Directory.Servers() {
		if srv.Status != berth.MemberAlive || srv.NonVoter {
			continue
		}
		if srv.Expect != 0 && srv.Expect != b.cfg.Self.BootstrapExpect {
			b.log.Error("servers disagree on bootstrap_expect: give all the same number",
				"server", srv.Name, "theirs", srv.Expect, "ours", b.cfg.Self.BootstrapExpect)
			return nil
		}
		if srv.Expect != 0 {
			set = append(set, srv)
		}
	}
	if len(set) < b.cfg.Self.BootstrapExpect {
		return nil
	}
	slices.SortFunc(set, func(x, y member.Server) int { return strings.Compare(x.ID, y.ID) })
	return set
}

// bootstrapWith collects the promises and writes the configuration. done is false when a server did not answer, or has
// promised the same to another one.
func (b *bootstrap) bootstrapWith(ctx context.Context, set []member.Server) (done bool, err error) {
	// A promise lets a server vote. One that has lost its data must not give it while its cluster lives on.
	if b.clusterAmong(ctx, b.cfg.Directory.OtherServers()) || !b.give(b.cfg.Self.ID) {
		return false, nil
	}
	servers := []consensus.Server{{ID: b.cfg.Self.ID, Addr: b.cfg.Self.Addr, Voter: true}}
	for _, srv := range set {
		if srv.ID == b.cfg.Self.ID {
			continue
		}
		ok, err := b.askPromise(ctx, srv.Addr)
		if err != nil || !ok {
			b.log.Debug("server does not let this one bootstrap yet", "server", srv.Name, "err", err)
			return false, nil
		}
		servers = append(servers, consensus.Server{ID: srv.ID, Addr: srv.Addr, Voter: true})
	}
	if !b.raft.Empty() {
		return true, nil
	}
	b.log.Info("bootstrapping raft", "servers", len(servers))
	return true, b.raft.Bootstrap(servers)
}

// clusterAmong reports whether one of the servers is part of a cluster, whose leader will add this server.
func (b *bootstrap) clusterAmong(ctx context.Context, servers []member.Server) bool {
	for _, l := range b.histories(ctx, servers) {
		if !l.Empty {
			b.told.Do(func() { b.log.Info("an existing cluster was found: not bootstrapping a new one", "server", l.Name) })
			return true
		}
	}
	return false
}

func (b *bootstrap) askPromise(ctx context.Context, addr string) (ok bool, err error) {
	err = b.cfg.RPC.CallJSON(ctx, http.MethodPost, addr, "/internal/store/bootstrap?id="+b.cfg.Self.ID, nil, &ok, 3*time.Second)
	return ok, err
}

// ServeBootstrap answers whether this server promises to let another one bootstrap.
func (s *Formation) ServeBootstrap(w http.ResponseWriter, r *http.Request) {
	rpc.WriteJSON(w, s.raft.Empty() && s.first.give(r.URL.Query().Get("id")) && s.raft.ExpectFirst() == nil)
}

// promise belongs to one server at a time.
type promise struct {
	mu    sync.Mutex // guards to, until
	to    string
	until time.Time
}

// give promises to id, unless another server has a promise that is still valid.
func (p *promise) give(id string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if id == "" || (p.to != id && now.Before(p.until)) {
		return false
	}
	p.to, p.until = id, now.Add(promiseFor)
	return true
}
