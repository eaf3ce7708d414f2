package formation

import (
	"context"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"strconv"
	"time"

	"berth/internal/backoff"
	"berth/internal/join/enroll"
	"berth/internal/signal"
	"berth/store/consensus"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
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
		changed := b.cfg.Directory.LANChanged.Wait()
		if b.heard.Swap(false) || b.clusterAmong(ctx, b.cfg.Directory.OtherServers()) {
			deadline = time.Now().Add(foundClusterWait)
		}
		if err := backoff.SleepOr(ctx, foundingPoll, changed); err != nil {
			return nil // the context ended
		}
	}
	if !b.raft.Empty() {
		return nil
	}
	return b.raft.Bootstrap([]consensus.Server{{ID: b.cfg.Self.ID, Addr: b.cfg.Self.Addr, Voter: true}})
}

// patience is how long this server looks for a cluster before it starts one.
func (b *bootstrap) patience(ctx context.Context) time.Duration {
	addr, _ := netip.ParseAddr(b.cfg.Self.AdvertiseAddr) // the configuration has checked it
	switch {
	case b.hasAbandoned(), len(b.cfg.JoinLAN) > 0 && !b.cfg.Directory.LAN.OnlySelf(ctx, b.cfg.JoinLAN):
		return loneBootstrapWait
	case b.cfg.DataDir.Path != "" && !b.cfg.Directory.Isolated() && (b.cfg.Directory.LAN.Encrypted() || !addr.IsLoopback()): // it may have had peers
		return callWait
	}
	return 0
}

// awaitsInit reports whether `berth init` has set this server up, and has not asked for a new cluster
// since the data directory became empty.
func (b *bootstrap) awaitsInit() bool {
	if !b.cfg.Self.SetUpByInit || b.cfg.Self.BootstrapExpect != 1 || b.cfg.DataDir.Path == "" || !b.raft.Empty() {
		return false
	}
	_, err := os.Stat(b.cfg.DataDir.Join(enroll.NewClusterFile))
	return b.cfg.Credentials.Lost() || errors.Is(err, fs.ErrNotExist)
}

// dropPermission removes the file of `berth init` once this server is in a cluster for good.
func (b *bootstrap) dropPermission(ctx context.Context) {
	if b.cfg.DataDir.Path == "" || b.raft.Empty() {
		return
	}
	for end := time.Now().Add(provisionalLimit); b.cfg.Announcer.Provisional() && time.Now().Before(end); {
		if backoff.Sleep(ctx, foundingPoll) != nil {
			return
		}
	}
	_ = os.Remove(b.cfg.DataDir.Join(enroll.NewClusterFile)) // else at the next start
	if b.cfg.Self.FoundsDatacenter() {
		b.cfg.Announcer.AnnounceTags()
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
	if len(b.cfg.JoinLAN) > 0 || b.cfg.Self.BootstrapExpect != 1 {
		return nil
	}
	for signal.Await(ctx, b.callers.Wake()) {
		for _, addr := range b.callers.Drain() {
			if b.cfg.Directory.KnowsOtherServer() || b.cfg.Directory.Leaving.Load() {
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
func (b *bootstrap) joinServer(ctx context.Context, addr string) error {
	port, err := netip.ParseAddrPort(addr)
	if err != nil {
		return err
	}
	who, err := b.cfg.RPC.Identify(ctx, addr, rpc.QuickTimeout)
	if err != nil {
		return err
	}
	_, err = b.cfg.Directory.LAN.Join(ctx, []string{membership.JoinHostPort(port.Addr().String(), strconv.Itoa(who.LANPort))})
	return err
}
