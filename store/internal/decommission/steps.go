package decommission

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/hostcert"
	"berth/store/command"
	"berth/store/gossip"
	"berth/store/internal/roster"
	"berth/store/internal/rpc"
)

const (
	// removalStepLimit covers an election, and the 6 s for which serf keeps a pruned member that was alive.
	removalStepLimit = 20 * time.Second
	detectionLimit   = time.Minute // WAN gossip needs about 40 s to declare a member dead
	removalPoll      = 100 * time.Millisecond
)

// executor has the steps of a removal, which change the cluster.
type executor struct{ *target }

// persistently repeats a step that fails, as during the election after a leader's removal.
func persistently(step func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		for end := time.Now().Add(removalStepLimit); ; {
			err := step(ctx)
			if err == nil || time.Now().After(end) || backoff.Sleep(ctx, removalPoll) != nil {
				return err
			}
		}
	}
}

// dismiss needs the host's help only in a cluster without certificates, where nothing else keeps it out.
func (e executor) dismiss(ctx context.Context) error {
	wait, err := e.askToLeave(ctx)
	if err != nil {
		e.cfg.Logger.Warn("the host that is being removed does not leave", "node", e.Node, "err", err)
	}
	if err != nil && !e.certified { // gossip may be about to notice that it is dead
		wait = removalStepLimit / 2
	}
	pollWhile(ctx, wait, func() bool { // the WAN pool is slower, and a new key would cut the leave off there
		wan, _ := memberNamed(e.cfg.Directory.Members(true), e.wanName())
		return e.alive() || takesPart(wan.Status)
	})
	if e.alive() && !e.certified {
		return errors.New("it stays, and only host certificates could shut it out: " +
			"run `berth leave` there, or turn it off")
	}
	return nil
}

func (e executor) removeVote(ctx context.Context) error {
	return persistently(func(ctx context.Context) error {
		for _, id := range e.ids { // this server's list of peers may be behind the leader's
			if err := e.cfg.Raft.RemoveServer(ctx, id); err != nil {
				return err
			}
		}
		if len(e.peers()) > 0 {
			return errors.New("it is still a raft peer; if it leads and does not step down, turn it off")
		}
		return nil
	})(ctx)
}

func (e executor) revoke(ctx context.Context) error {
	for _, node := range e.nodes() {
		edit := roster.Edit{Revoke: &hostcert.Identity{Node: node, Datacenter: e.Datacenter}, Removal: true}
		if err := persistently(func(ctx context.Context) error { return e.cfg.Roster.Edit(ctx, edit) })(ctx); err != nil {
			return err
		}
	}
	if !e.Server {
		return nil
	}
	return e.removeVote(ctx) // a new leader may have added it again, and the log is about to get new secrets
}

// forget prunes gossip first, because the leader registers every living member.
func (e executor) forget(ctx context.Context) error {
	var pruning errgroup.Group
	if !e.remote {
		pruning.Go(func() error { return prune(ctx, e.cfg.Directory.LAN, e.Node) })
	}
	for _, name := range e.wanNames() {
		pruning.Go(func() error { return prune(ctx, e.cfg.Directory.WAN, name) })
	}
	if err := pruning.Wait(); err != nil {
		return err
	}
	return persistently(func(ctx context.Context) (err error) {
		if !e.remote {
			return e.cfg.Store.Deregister(ctx, &berth.Deregistration{Node: e.Node})
		}
		if len(e.cfg.Directory.Federation()[e.Datacenter]) == 0 { // an empty pin frees the name for a new cluster
			_, err = e.cfg.Store.Propose(ctx, &command.Pin{Datacenter: e.Datacenter})
		}
		return err
	})(ctx)
}

// wanNames lists what to prune from the WAN pool. Other servers may remember a host that this one has forgotten.
func (e executor) wanNames() (names []string) {
	if !e.whole() && e.Server && e.cfg.Directory.WAN != nil {
		return []string{e.wanName()}
	}
	for _, m := range e.cfg.Directory.Members(true) {
		if e.whole() && m.Tags["dc"] == e.Datacenter {
			names = append(names, m.Name)
		}
	}
	return names
}

// prune first waits until gossip has noticed that a member is cut off. If serf forgets one that memberlist still
// takes for alive, it overlooks that member's return.
func prune(ctx context.Context, pool *gossip.Pool, name string) error {
	status := func() berth.MemberStatus {
		m, _ := memberNamed(pool.Members(), name)
		return m.Status
	}
	if status() == berth.MemberAlive {
		_ = pool.ForceLeave(name, false) // so that it is never reported as failed
	}
	pollWhile(ctx, detectionLimit, func() bool { return takesPart(status()) })
	// An agent that is just changing its key misses one message, and serf does not repair that later.
	for range 2 {
		_ = pool.ForceLeave(name, true) // a broadcast that times out goes on
	}
	if pollWhile(ctx, removalStepLimit, func() bool { return status() != berth.MemberNone }) {
		return errors.New("gossip still lists it")
	}
	return nil
}

// pollWhile reports whether the condition still holds when the time is over.
func pollWhile(ctx context.Context, limit time.Duration, holds func() bool) bool {
	for end := time.Now().Add(limit); holds(); {
		if time.Now().After(end) || backoff.Sleep(ctx, removalPoll) != nil {
			return true
		}
	}
	return false
}

// rotateKeyring replaces the gossip key through serf, in a cluster without host certificates.
func (e executor) rotateKeyring(ctx context.Context) error {
	key := gossip.NewKey()
	requests := []rpc.KeyringRequest{{Op: "install", Key: key}, {Op: "use", Key: key}}
	for _, old := range e.cfg.Directory.LAN.Keys() {
		requests = append(requests, rpc.KeyringRequest{Op: "remove", Key: base64.StdEncoding.EncodeToString(old)})
	}
	for _, q := range requests {
		err := persistently(func(ctx context.Context) error {
			if e.alive() {
				return errors.New("the host is back, and would get the new key")
			}
			pools, err := e.cfg.Agents.Keyring(ctx, q.Op, q.Key)
			for _, pool := range pools {
				if pool.Error != "" && !(e.remote && pool.Datacenter == e.Datacenter) {
					return fmt.Errorf("%s in %s: %s", q.Op, pool.Datacenter, pool.Error)
				}
			}
			return err
		})(ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

// forEach runs a step for all nodes at once, because it mostly waits for gossip.
func (e executor) forEach(nodes []string, step func(executor, context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		var all errgroup.Group
		for _, node := range nodes {
			all.Go(func() error {
				if err := step(executor{e.only(node)}, ctx); err != nil {
					return fmt.Errorf("%s: %w", node, err)
				}
				return nil
			})
		}
		return all.Wait()
	}
}

// forgetClient does not prune a member whose death gossip has yet to notice: serf would stop for 6 s for each of them.
// Such a member is listed as leaving, and then as left.
func (e executor) forgetClient(ctx context.Context) error {
	if !e.alive() {
		return e.forget(ctx)
	}
	_ = e.cfg.Directory.LAN.ForceLeave(e.Node, false) // a broadcast that times out goes on
	return persistently(func(ctx context.Context) error {
		return e.cfg.Store.Deregister(ctx, &berth.Deregistration{Node: e.Node})
	})(ctx)
}
