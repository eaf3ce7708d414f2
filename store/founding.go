package store

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"time"

	"berth/internal/backoff"
	"berth/internal/join/enroll"
	"berth/internal/signal"
	"berth/store/consensus"
)

// An empty server with bootstrap_expect 1 is new, or is the first server of a cluster and has lost its
// data. If it then founded a cluster, it would deny every name and acknowledge writes that are lost later.

const (
	// loneBootstrapWait is how long such a server with a join list looks for an existing cluster.
	loneBootstrapWait = 3 * time.Second

	// callWait is how long one without a join list listens. A leader calls its voters every 350 ms at most.
	callWait = time.Second

	// foundClusterWait is how long it waits for a cluster that it has seen, and that is gone again.
	foundClusterWait = time.Minute

	// provisionalLimit ends the wait for a `berth init` that was killed, or that does not start the agent itself.
	provisionalLimit = 2 * time.Minute

	foundingPoll = 200 * time.Millisecond
)

// bootstrapAlone starts a cluster of one server, unless an existing cluster takes this server first.
func (b *bootstrap) bootstrapAlone(ctx context.Context) error {
	deadline := time.Now().Add(b.patience(ctx))
	for b.raft.Empty() && (time.Now().Before(deadline) || b.awaitsInit()) {
		changed := b.changed.members.Wait()
		if b.heard.Swap(false) || b.clusterAmong(ctx, b.otherServers()) {
			deadline = time.Now().Add(foundClusterWait)
		}
		if err := backoff.SleepOr(ctx, foundingPoll, changed); err != nil {
			return nil // the context ended
		}
	}
	if !b.raft.Empty() {
		return nil
	}
	return b.raft.Bootstrap([]consensus.Server{{ID: b.id, Addr: b.addr, Voter: true}})
}

// patience is how long this server looks for a cluster before it starts one.
func (b *bootstrap) patience(ctx context.Context) time.Duration {
	addr, _ := netip.ParseAddr(b.cfg.Net.AdvertiseAddr) // the configuration has checked it
	switch {
	case b.gaveWay(), len(b.cfg.Join.LAN) > 0 && !b.lan.OnlySelf(ctx, b.cfg.Join.LAN):
		return loneBootstrapWait
	case b.dir.path != "" && !b.isolated && (b.lan.Encrypted() || !addr.IsLoopback()): // it may have had peers
		return callWait
	}
	return 0
}

// awaitsInit reports whether `berth init` has set this server up, and has not asked for a new cluster
// since the data directory became empty.
func (b *bootstrap) awaitsInit() bool {
	if !b.cfg.SetUpByInit || b.cfg.BootstrapExpect != 1 || b.dir.path == "" || !b.raft.Empty() {
		return false
	}
	_, err := os.Stat(b.dir.join(enroll.NewClusterFile))
	return b.lostCredentials() || errors.Is(err, fs.ErrNotExist)
}

// provisional reports whether `berth init` is founding a further datacenter here, and may still undo that. Others do
// not pin such a cluster, or they would refuse the next attempt.
func (c *cluster) provisional() bool {
	if !c.cfg.SetUpByInit || len(c.cfg.Join.WAN) == 0 || c.dir.path == "" {
		return false
	}
	_, err := os.Stat(c.dir.join(enroll.NewClusterFile))
	return err == nil
}

// dropPermission removes the file of `berth init` once this server is in a cluster for good.
func (b *bootstrap) dropPermission(ctx context.Context) {
	if b.dir.path == "" || b.raft.Empty() {
		return
	}
	for end := time.Now().Add(provisionalLimit); b.provisional() && time.Now().Before(end); {
		if backoff.Sleep(ctx, foundingPoll) != nil {
			return
		}
	}
	_ = os.Remove(b.dir.join(enroll.NewClusterFile)) // else at the next start
	if b.cfg.SetUpByInit && len(b.cfg.Join.WAN) > 0 {
		b.announceTags()
	}
}

// called notes a raft request from a server that may know this address as that of a member.
func (b *bootstrap) called(addr string) {
	b.heard.Store(true)
	b.callers.Put(addr)
}

// joinCallers joins the gossip of such servers, if nothing else tells this one where its cluster is.
// They would only try this address again after up to 30 s.
func (b *bootstrap) joinCallers(ctx context.Context) error {
	if len(b.cfg.Join.LAN) > 0 || b.cfg.BootstrapExpect != 1 {
		return nil
	}
	for signal.Await(ctx, b.callers.Wake()) {
		for _, addr := range b.callers.Drain() {
			if b.lanConnected() || b.leaving.Load() {
				continue
			}
			if err := b.joinServer(ctx, addr); err != nil { // it calls again
				b.log.Debug("join a server that has sent a raft request", "addr", addr, "err", err)
				_ = backoff.Sleep(ctx, time.Second)
			}
		}
	}
	return nil
}

// joinServer joins the gossip of the server with a server port.
func (c *cluster) joinServer(ctx context.Context, addr string) error {
	port, err := netip.ParseAddrPort(addr)
	if err != nil {
		return err
	}
	var who identity
	if err := c.callJSON(ctx, http.MethodGet, addr, "/internal/store/who", nil, &who, lineageTimeout); err != nil {
		return err
	}
	_, err = c.lan.Join(ctx, []string{joinHostPort(port.Addr().String(), strconv.Itoa(who.LANPort))})
	return err
}
