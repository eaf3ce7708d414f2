package store

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/hostcert"
	"berth/internal/join/removal"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store/command"
	"berth/store/gossip"
	"berth/store/member"
)

const (
	removalLimit = 5 * time.Minute
	// removalStepLimit covers an election, and the 6 s for which serf keeps a pruned member that was alive.
	removalStepLimit = 20 * time.Second
	detectionLimit   = time.Minute // WAN gossip needs about 40 s to declare a member dead
	removalPoll      = 100 * time.Millisecond
)

// Remover is a store's part in `berth remove`, on the server that runs it.
type Remover struct {
	store   *Store
	running sync.Mutex // two removals at once could each count on the other's vote
}

// NewRemover starts nothing.
func NewRemover(s *Store) *Remover { return &Remover{store: s} }

// removalStep may be repeated, so that a second removal finishes an interrupted one.
type removalStep struct {
	what string
	run  func(context.Context) error
}

// Plan says what Remove would do, or why it would refuse. datacenter may be "" for this one.
func (r *Remover) Plan(ctx context.Context, datacenter, node string) (removal.Plan, error) {
	h, err := r.store.planRemoval(ctx, datacenter, node)
	if err != nil {
		return removal.Plan{}, err
	}
	return h.Plan, nil
}

// Remove takes a host out of the cluster for good. Once it has begun, it goes on without its caller.
func (r *Remover) Remove(ctx context.Context, datacenter, node string) (removal.Plan, error) {
	if !r.running.TryLock() {
		return removal.Plan{}, berth.Invalid("this server is still removing a host: try again in a moment")
	}
	defer r.running.Unlock()
	h, err := r.store.planRemoval(ctx, datacenter, node)
	if err != nil {
		return removal.Plan{}, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removalLimit)
	defer cancel()
	log := r.store.log.With("node", h.Node, "datacenter", h.Datacenter)
	log.Warn("an operator removes a host")
	for _, step := range h.steps {
		if err := step.run(ctx); err != nil {
			log.Error("the removal is not finished", "step", step.what, "err", err)
			return removal.Plan{}, berth.Rejected(fmt.Sprintf("could not %s: %v. To finish, run again: %s",
				step.what, err, h.command(h.Node)))
		}
	}
	_ = backoff.Sleep(ctx, problems.Interval) // the leader reuses its list for that long
	log.Info("the host is removed")
	return h.Plan, nil
}

func (h *removedHost) command(node string) string {
	if h.remote {
		return removeCommand(h.Datacenter, node)
	}
	return removeCommand("", node)
}

// removeCommand takes "" for the datacenter in which the command runs.
func removeCommand(datacenter, node string) string {
	if datacenter != "" {
		return "berth remove -datacenter " + plain.Operand(datacenter) + " " + plain.Operand(node)
	}
	return "berth remove " + plain.Operand(node)
}

func (h *removedHost) add(needed bool, what string, run func(context.Context) error) {
	if needed {
		h.steps, h.Steps = append(h.steps, removalStep{what, run}), append(h.Steps, what)
	}
}

// chooseSteps puts a step that makes a secret after those that keep it from the host.
func (h *removedHost) chooseSteps() {
	s, acls := h.srv, h.srv.state().Read().ACLSettings().Mode != ""
	h.add(h.alive(), "ask it to drain its services and leave", h.dismiss)
	h.add(len(h.peers()) > 0, "remove its vote", h.removeVote)
	h.add(h.certified, "revoke its certificate", h.revoke)
	h.add(h.certified, "rotate the gossip key", persistently(s.rotateKeys))
	h.add(h.certified, "take it out of gossip, the catalog and DNS", h.forget)
	h.add(!h.certified && h.mayRotateKeyring(), "rotate the gossip key", h.rotateKeyring)
	h.add(acls && !h.remote, "revoke its root token", persistently(func(ctx context.Context) error {
		return s.revokeCLITokens(ctx, h.Node)
	}))
	h.add(acls && (h.Server || h.remote), "replace root's token on all other hosts", persistently(s.replaceCLITokens))
	// Without a roster, only gossip and the catalog let a second removal find the host.
	h.add(!h.certified, "take it out of gossip, the catalog and DNS", h.forget)
}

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
func (h *removedHost) dismiss(ctx context.Context) error {
	wait, err := h.srv.askToLeave(ctx, h.Datacenter, h.Node)
	if err != nil {
		h.srv.log.Warn("the host that is being removed does not leave", "node", h.Node, "err", err)
	}
	if err != nil && !h.certified { // gossip may be about to notice that it is dead
		wait = removalStepLimit / 2
	}
	pollWhile(ctx, wait, func() bool { // the WAN pool is slower, and a new key would cut the leave off there
		wan, _ := memberNamed(h.srv.Members(true), h.wanName())
		return h.alive() || takesPart(wan.Status)
	})
	if h.alive() && !h.certified {
		return errors.New("it stays, and only host certificates could shut it out: " +
			"run `berth leave` there, or turn it off")
	}
	return nil
}

func (h *removedHost) removeVote(ctx context.Context) error {
	return persistently(func(ctx context.Context) error {
		for _, id := range h.ids { // this server's list of peers may be behind the leader's
			remove := func(ctx context.Context, to peer) error { return to.removeServer(ctx, id) }
			if err := h.srv.withServer(ctx, true, remove); err != nil {
				return err
			}
		}
		if len(h.peers()) > 0 {
			return errors.New("it is still a raft peer; if it leads and does not step down, turn it off")
		}
		return nil
	})(ctx)
}

func (h *removedHost) revoke(ctx context.Context) error {
	edit := rosterEdit{Revoke: &hostcert.Identity{Node: h.Node, Datacenter: h.Datacenter}, Removal: true}
	err := persistently(func(ctx context.Context) error { return h.srv.editRoster(ctx, edit) })(ctx)
	if err != nil || !h.Server {
		return err
	}
	return h.removeVote(ctx) // a new leader may have added it again, and the log is about to get new secrets
}

// unfinishedRemovals reports those that have stopped before the rotation. The leader does not rotate by itself,
// because the host may still receive the raft log of its datacenter, and the later steps would remain undone.
func (s *server) unfinishedRemovals() (list []problems.Finding) {
	r := s.certs.roster()
	if r == nil || !s.inPrimary() {
		return nil
	}
	for _, id := range r.Removing {
		remedy := "Run `" + removeCommand(id.Datacenter, id.Node) + "` on a server."
		if !r.Removed(id.Datacenter, id.Node) { // it has joined again, or was never listed
			remedy = "Run `berth keyring -rotate` on a server."
		}
		list = append(list, problems.Finding{
			Kind: problems.KindRemoving, Remedy: remedy,
			What: fmt.Sprintf("the removal of %s from %s is not finished", id.Node, id.Datacenter),
			Why:  "the cluster still uses keys that the host had",
		})
	}
	return list
}

// forget prunes gossip first, because the leader registers every living member.
func (h *removedHost) forget(ctx context.Context) error {
	s := h.srv
	var pruning sync.WaitGroup
	var lan, wan error
	if !h.remote {
		pruning.Go(func() { lan = prune(ctx, s.lan, h.Node) })
	}
	if h.Server && s.wan != nil {
		pruning.Go(func() { wan = prune(ctx, s.wan, h.wanName()) })
	}
	pruning.Wait()
	if err := errors.Join(lan, wan); err != nil {
		return err
	}
	return persistently(func(ctx context.Context) (err error) {
		if !h.remote {
			return h.deregister(ctx, &berth.Deregistration{Node: h.Node})
		}
		if len(s.federation()[h.Datacenter]) == 0 { // a new cluster may take the name
			_, err = s.propose(ctx, &command.Pin{Datacenter: h.Datacenter})
		}
		return err
	})(ctx)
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

// Members lists the members of the LAN pool, or of the WAN pool (nil on clients). It omits removed hosts that gossip
// still has as failed: serf announces a prune only once, and this agent may have been cut off then.
func (s *Store) Members(wan bool) []berth.Member {
	all, roster := s.cluster.Members(wan), s.certs.roster()
	return slices.DeleteFunc(all, func(m berth.Member) bool {
		switch dc := m.Tags["dc"]; {
		case roster == nil, m.Status != berth.MemberFailed:
			return false
		case wan:
			return roster.Removed(dc, strings.TrimSuffix(m.Name, "."+dc))
		case s.cfg.Server, m.Tags["role"] == member.RoleServer:
			return roster.Removed(dc, m.Name)
		}
		catalog := s.View() // a client's roster has only the servers
		_, listed := catalog.Node(m.Name)
		return catalog.Synced() && !listed
	})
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

func memberNamed(all []berth.Member, name string) (berth.Member, bool) {
	if i := slices.IndexFunc(all, func(m berth.Member) bool { return strings.EqualFold(m.Name, name) }); i >= 0 {
		return all[i], true
	}
	return berth.Member{}, false
}

// rotateKeyring replaces the gossip key through serf, in a cluster without host certificates.
func (h *removedHost) rotateKeyring(ctx context.Context) error {
	s, key := h.srv, gossip.NewKey()
	requests := []keyringRequest{{Op: "install", Key: key}, {Op: "use", Key: key}}
	for _, old := range s.lan.Keys() {
		requests = append(requests, keyringRequest{Op: "remove", Key: base64.StdEncoding.EncodeToString(old)})
	}
	for _, q := range requests {
		err := persistently(func(ctx context.Context) error {
			if h.alive() {
				return errors.New("the host is back, and would get the new key")
			}
			pools, err := s.Keyring(ctx, q.Op, q.Key, 0, false)
			for _, pool := range pools {
				if pool.Error != "" && !(h.remote && pool.Datacenter == h.Datacenter) {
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
