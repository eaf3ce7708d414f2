package decommission

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/hostcert"
	"berth/internal/join/removal"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store/command"
	"berth/store/gossip"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/roster"
	"berth/store/internal/rpc"
)

const (
	removalLimit = 5 * time.Minute
	// removalStepLimit covers an election, and the 6 s for which serf keeps a pruned member that was alive.
	removalStepLimit = 20 * time.Second
	detectionLimit   = time.Minute // WAN gossip needs about 40 s to declare a member dead
	removalPoll      = 100 * time.Millisecond
)

// Run takes the host out of the cluster for good. It goes on when ctx ends.
func (h *Removal) Run(ctx context.Context) (removal.Plan, error) {
	if len(h.Steps) == 0 { // no client was selected
		return h.Plan, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removalLimit)
	defer cancel()
	log := h.log.With("node", cmp.Or(h.Node, strings.Join(h.Hosts, ",")), "datacenter", h.Datacenter)
	log.Info("an operator removes a host")
	for i, step := range h.Steps {
		if err := h.RunStep(ctx, i); err != nil {
			log.Error("the removal is not finished", "step", step, "err", err)
			return removal.Plan{}, berth.Rejected(fmt.Sprintf("could not %s: %v. To finish, run again: %s",
				step, err, h.command(h.Node)))
		}
	}
	_ = backoff.Sleep(ctx, problems.Interval) // the leader reuses its list for that long
	log.Info("the host is removed")
	return h.Plan, nil
}

// RunStep runs one of Steps. Each may be repeated, so that a second removal finishes an interrupted one.
func (h *Removal) RunStep(ctx context.Context, i int) error { return h.steps[i](ctx) }

func (h *Removal) command(node string) string {
	if h.several {
		return clientsCommand(h.Hosts)
	}
	if h.remote {
		return Command(h.Datacenter, node)
	}
	return Command("", node)
}

// Command is the command line that removes a host. It takes "" for the datacenter in which the command runs.
func Command(datacenter, node string) string {
	if node == removal.AllHosts {
		return "berth remove -datacenter " + plain.Operand(datacenter)
	}
	if datacenter != "" {
		return "berth remove -datacenter " + plain.Operand(datacenter) + " " + plain.Operand(node)
	}
	return "berth remove " + plain.Operand(node)
}

func clientsCommand(nodes []string) string {
	return "berth remove " + strings.Join(plain.Each(nodes, plain.Operand), " ")
}

func (h *Removal) add(needed bool, what string, run func(context.Context) error) {
	if needed {
		h.steps, h.Steps = append(h.steps, run), append(h.Steps, what)
	}
}

// chooseSteps puts a step that makes a secret after those that keep it from the host.
func (h *Removal) chooseSteps() {
	acls := h.cfg.Store.State().Read().ACLSettings().Mode != ""
	h.add(h.alive(), "ask it to drain its services and leave", h.dismiss)
	h.add(len(h.peers()) > 0, "remove its vote", h.removeVote)
	h.add(h.certified && !h.whole(), "revoke its certificate", h.revoke)
	h.add(h.certified && h.whole(), "revoke its hosts' certificates", h.revoke)
	h.add(h.certified, "rotate the gossip key", persistently(h.cfg.Roster.RotateKeys))
	h.add(h.certified, "take it out of gossip, the catalog and DNS", h.forget)
	h.add(!h.certified && h.mayRotateKeyring(), "rotate the gossip key", h.rotateKeyring)
	h.add(acls && !h.remote, "revoke its root token", persistently(func(ctx context.Context) error {
		return h.cfg.HostTokens.Revoke(ctx, h.Node)
	}))
	h.add(acls && (h.Server || h.remote), "replace root's token on all other hosts", persistently(h.cfg.HostTokens.ReplaceAll))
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
func (h *Removal) dismiss(ctx context.Context) error {
	wait, err := h.askToLeave(ctx)
	if err != nil {
		h.log.Warn("the host that is being removed does not leave", "node", h.Node, "err", err)
	}
	if err != nil && !h.certified { // gossip may be about to notice that it is dead
		wait = removalStepLimit / 2
	}
	pollWhile(ctx, wait, func() bool { // the WAN pool is slower, and a new key would cut the leave off there
		wan, _ := memberNamed(h.cfg.Directory.Members(true), h.wanName())
		return h.alive() || takesPart(wan.Status)
	})
	if h.alive() && !h.certified {
		return errors.New("it stays, and only host certificates could shut it out: " +
			"run `berth leave` there, or turn it off")
	}
	return nil
}

func (h *Removal) removeVote(ctx context.Context) error {
	return persistently(func(ctx context.Context) error {
		for _, id := range h.ids { // this server's list of peers may be behind the leader's
			if err := h.cfg.Raft.RemoveServer(ctx, id); err != nil {
				return err
			}
		}
		if len(h.peers()) > 0 {
			return errors.New("it is still a raft peer; if it leads and does not step down, turn it off")
		}
		return nil
	})(ctx)
}

func (h *Removal) revoke(ctx context.Context) error {
	for _, node := range h.nodes() {
		edit := roster.Edit{Revoke: &hostcert.Identity{Node: node, Datacenter: h.Datacenter}, Removal: true}
		if err := persistently(func(ctx context.Context) error { return h.cfg.Roster.Edit(ctx, edit) })(ctx); err != nil {
			return err
		}
	}
	if !h.Server {
		return nil
	}
	return h.removeVote(ctx) // a new leader may have added it again, and the log is about to get new secrets
}

// Unfinished reports those that have stopped before the rotation. The leader does not rotate by itself,
// because the host may still receive the raft log of its datacenter, and the later steps would remain undone.
func Unfinished(self *identity.Node, keeper *credentials.Keeper) (list []problems.Finding) {
	r := keeper.Roster()
	if r == nil || !self.InPrimary() {
		return nil
	}
	var clients []string // which one command removes
	for _, id := range r.Removing {
		wasServer := func(h hostcert.Host) bool { return h.WasServer && h.Is(id.Datacenter, id.Node) }
		if id.Datacenter == self.Datacenter && r.Removed(id.Datacenter, id.Node) && !slices.ContainsFunc(r.Revoked, wasServer) {
			clients = append(clients, id.Node)
		}
	}
	if len(clients) > 1 {
		list = append(list, problems.Finding{
			Kind: problems.KindRemoving, Remedy: "Run `" + clientsCommand(clients) + "` on a server of " + self.Datacenter + ".",
			What: "the removal of several clients is not finished", Why: "the cluster still uses keys that they had",
		})
	}
	for _, id := range r.Removing {
		if len(clients) > 1 && id.Datacenter == self.Datacenter && slices.Contains(clients, id.Node) {
			continue
		}
		remedy := "Run `" + Command(id.Datacenter, id.Node) + "` on a server."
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
func (h *Removal) forget(ctx context.Context) error {
	var pruning errgroup.Group
	if !h.remote {
		pruning.Go(func() error { return prune(ctx, h.cfg.Directory.LAN, h.Node) })
	}
	for _, name := range h.wanNames() {
		pruning.Go(func() error { return prune(ctx, h.cfg.Directory.WAN, name) })
	}
	if err := pruning.Wait(); err != nil {
		return err
	}
	return persistently(func(ctx context.Context) (err error) {
		if !h.remote {
			return h.cfg.Store.Deregister(ctx, &berth.Deregistration{Node: h.Node})
		}
		if len(h.cfg.Directory.Federation()[h.Datacenter]) == 0 { // a new cluster may take the name
			_, err = h.cfg.Store.Propose(ctx, &command.Pin{Datacenter: h.Datacenter})
		}
		return err
	})(ctx)
}

// wanNames lists what to prune from the WAN pool. Other servers may remember a host that this one has forgotten.
func (h *Removal) wanNames() (names []string) {
	if !h.whole() && h.Server && h.cfg.Directory.WAN != nil {
		return []string{h.wanName()}
	}
	for _, m := range h.cfg.Directory.Members(true) {
		if h.whole() && m.Tags["dc"] == h.Datacenter {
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

func memberNamed(all []berth.Member, name string) (berth.Member, bool) {
	if i := slices.IndexFunc(all, func(m berth.Member) bool { return strings.EqualFold(m.Name, name) }); i >= 0 {
		return all[i], true
	}
	return berth.Member{}, false
}

// rotateKeyring replaces the gossip key through serf, in a cluster without host certificates.
func (h *Removal) rotateKeyring(ctx context.Context) error {
	key := gossip.NewKey()
	requests := []rpc.KeyringRequest{{Op: "install", Key: key}, {Op: "use", Key: key}}
	for _, old := range h.cfg.Directory.LAN.Keys() {
		requests = append(requests, rpc.KeyringRequest{Op: "remove", Key: base64.StdEncoding.EncodeToString(old)})
	}
	for _, q := range requests {
		err := persistently(func(ctx context.Context) error {
			if h.alive() {
				return errors.New("the host is back, and would get the new key")
			}
			pools, err := h.cfg.Agents.Keyring(ctx, q.Op, q.Key)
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
