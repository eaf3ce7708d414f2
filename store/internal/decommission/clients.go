package decommission

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/internal/join/removal"
	"berth/internal/problems"
)

// PlanClients is Plan for several clients of this datacenter. The removal has no steps if none is selected.
func PlanClients(ctx context.Context, cfg Config, datacenter string, which removal.Clients) (*Removal, error) {
	h := newRemoval(cfg, datacenter, "")
	h.several = true
	if h.remote {
		return nil, berth.Invalid("to remove several clients of " + h.Datacenter + ", run the command on a server there")
	}
	if which.SilentFor != nil {
		h.selectSilent(ctx, which)
	} else if err := h.selectNamed(ctx, which.Nodes); err != nil {
		return nil, err
	}
	if len(h.Hosts) == 0 {
		return h, nil
	}
	if err := cmp.Or(ctx.Err(), h.checkPrimary(ctx)); err != nil { // a cancelled call looks like silence
		return nil, err
	}
	slices.Sort(h.Hosts)
	h.chooseClientSteps()
	h.noteEffects()
	return h, nil
}

func hasName(names []string, node string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, node) })
}

// only returns the removal of one of several hosts.
func (h *Removal) only(node string) *Removal { return newRemoval(h.cfg, "", node) }

func (h *Removal) selectNamed(ctx context.Context, nodes []string) error {
	for _, node := range nodes {
		one := h.only(node)
		switch err := one.identify(ctx); {
		case err != nil:
			return berth.Invalid("nothing was changed, because " + err.Error())
		case one.Server:
			return berth.Invalid("nothing was changed, because " + one.Node + " is or was a server: remove it alone, with `" +
				Command("", one.Node) + "`")
		case !hasName(h.Hosts, one.Node):
			h.Hosts = append(h.Hosts, one.Node)
		}
	}
	return nil
}

func (h *Removal) livingClients() (names []string) {
	for _, m := range h.cfg.Directory.Members(false) {
		if takesPart(m.Status) && hasName(h.Hosts, m.Name) {
			names = append(names, m.Name)
		}
	}
	return names
}

// chooseClientSteps ends with the steps whose absence selectSilent can see, so that it finishes an interrupted removal.
func (h *Removal) chooseClientSteps() {
	living := h.livingClients()
	slices.Sort(living)
	h.add(len(living) > 0, "ask those that are alive to drain their services and leave: "+problems.Names(living),
		h.forEach(living, (*Removal).dismiss))
	h.add(h.certified, "revoke their certificates", h.revoke)
	h.add(!h.certified && h.mayRotateKeyring(), "rotate the gossip key", h.rotateKeyring)
	h.add(h.cfg.Store.State().Read().ACLSettings().Mode != "", "revoke their root tokens", persistently(func(ctx context.Context) error {
		return h.cfg.HostTokens.Revoke(ctx, h.Hosts...)
	}))
	h.add(h.certified, "rotate the gossip key", persistently(h.cfg.Roster.RotateKeys))
	h.add(true, "take them out of gossip, the catalog and DNS", h.forEach(h.Hosts, (*Removal).forgetClient))
}

// forEach runs a step for all nodes at once, because it mostly waits for gossip.
func (h *Removal) forEach(nodes []string, step func(*Removal, context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		var all errgroup.Group
		for _, node := range nodes {
			all.Go(func() error {
				if err := step(h.only(node), ctx); err != nil {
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
func (h *Removal) forgetClient(ctx context.Context) error {
	if !h.alive() {
		return h.forget(ctx)
	}
	_ = h.cfg.Directory.LAN.ForceLeave(h.Node, false) // a broadcast that times out goes on
	return persistently(func(ctx context.Context) error {
		return h.cfg.Store.Deregister(ctx, &berth.Deregistration{Node: h.Node})
	})(ctx)
}
