package decommission

import (
	"cmp"
	"context"
	"slices"

	"berth"
	"berth/internal/join/removal"
	"berth/internal/problems"
)

// PlanClients is Plan for several clients of this datacenter. The removal has no steps if none is selected.
func PlanClients(ctx context.Context, cfg Config, datacenter string, which removal.Clients) (*Removal, error) {
	pl := &planner{target: newTarget(cfg, datacenter, "")}
	pl.several = true
	if pl.remote {
		return nil, berth.Invalid("to remove several clients of " + pl.Datacenter + ", run the command on a server there")
	}
	if which.SilentFor != nil {
		pl.selectSilent(ctx, which)
	} else if err := pl.selectNamed(ctx, which.Nodes); err != nil {
		return nil, err
	}
	if len(pl.Hosts) == 0 {
		return pl.removal(), nil
	}
	if err := cmp.Or(ctx.Err(), pl.checkPrimary(ctx)); err != nil { // a cancelled call looks like silence
		return nil, err
	}
	slices.Sort(pl.Hosts)
	pl.chooseClientSteps()
	pl.noteEffects()
	return pl.removal(), nil
}

func (pl *planner) selectNamed(ctx context.Context, nodes []string) error {
	for _, node := range nodes {
		one := planner{target: pl.only(node)}
		switch err := one.identify(ctx); {
		case err != nil:
			return berth.Invalid("nothing was changed, because " + err.Error())
		case one.Server:
			return berth.Invalid("nothing was changed, because " + one.Node + " is or was a server: remove it alone, with `" +
				Command("", one.Node) + "`")
		case !hasName(pl.Hosts, one.Node):
			pl.Hosts = append(pl.Hosts, one.Node)
		}
	}
	return nil
}

// chooseClientSteps ends with the steps whose absence selectSilent can see, so that it finishes an interrupted removal.
func (pl *planner) chooseClientSteps() {
	do := executor{pl.target}
	living := pl.livingClients()
	slices.Sort(living)
	pl.add(len(living) > 0, "ask those that are alive to drain their services and leave: "+problems.Names(living),
		do.forEach(living, executor.dismiss))
	pl.add(pl.certified, "revoke their certificates", do.revoke)
	pl.add(!pl.certified && pl.mayRotateKeyring(), "rotate the gossip key", do.rotateKeyring)
	pl.add(pl.cfg.Store.State().Read().ACLSettings().Mode != "", "revoke their root tokens", persistently(func(ctx context.Context) error {
		return pl.cfg.HostTokens.Revoke(ctx, pl.Hosts...)
	}))
	pl.add(pl.certified, "rotate the gossip key", persistently(pl.cfg.Roster.RotateKeys))
	pl.add(true, "take them out of gossip, the catalog and DNS", do.forEach(pl.Hosts, executor.forgetClient))
}
