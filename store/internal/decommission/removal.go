package decommission

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/hostcert"
	"berth/internal/join/removal"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
)

const removalLimit = 5 * time.Minute

// Removal is a plan that has passed its checks, and can be run.
type Removal struct {
	removal.Plan
	log   *slog.Logger
	steps []func(context.Context) error // for each of Steps
	retry string                        // the command line that finishes this removal if a step fails
}

// Run takes the host out of the cluster for good. It goes on when ctx ends, for up to removalLimit.
func (r *Removal) Run(ctx context.Context) (removal.Plan, error) {
	if len(r.Steps) == 0 { // no client was selected
		return r.Plan, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), removalLimit)
	defer cancel()
	log := r.log.With("node", cmp.Or(r.Node, strings.Join(r.Hosts, ",")), "datacenter", r.Datacenter)
	log.Info("an operator removes a host")
	for i, step := range r.Steps {
		if err := r.RunStep(ctx, i); err != nil {
			log.Error("the removal is not finished", "step", step, "err", err)
			return removal.Plan{}, berth.Rejected(fmt.Sprintf("could not %s: %v. To finish, run again: %s",
				step, err, r.retry))
		}
	}
	_ = backoff.Sleep(ctx, problems.Interval) // the leader reuses its list of problems for that long
	log.Info("the host is removed")
	return r.Plan, nil
}

// RunStep runs one of Steps. Each may be repeated, so that a second removal finishes an interrupted one.
func (r *Removal) RunStep(ctx context.Context, i int) error { return r.steps[i](ctx) }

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

// Unfinished reports the removals that have stopped before the rotation. The leader does not rotate by itself,
// because the host may still receive the raft log of its datacenter, and the later steps would remain undone.
func Unfinished(self *identity.Node, keeper *credentials.Keeper) (list []problems.Finding) {
	r := keeper.Roster()
	if r == nil || !self.InPrimary() {
		return nil
	}
	var clients []string // which one command removes
	for _, id := range r.Removing {
		wasServer := slices.ContainsFunc(r.RevokedAs(id.Datacenter, id.Node), func(h hostcert.Host) bool { return h.WasServer })
		if id.Datacenter == self.Datacenter && r.Removed(id.Datacenter, id.Node) && !wasServer {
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
