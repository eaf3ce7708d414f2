package decommission

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"berth"
	"berth/internal/problems"
	"berth/store/internal/rpc"
)

// checkLost refuses to remove a datacenter that is still needed, or in use.
func (pl *planner) checkLost(ctx context.Context) error {
	switch {
	case !pl.remote:
		return berth.Invalid(pl.Datacenter + " is this host's datacenter: name one of its hosts, or run the command in another")
	case pl.Datacenter == pl.cfg.Self.Primary:
		return berth.Invalid(pl.Datacenter + " is the primary datacenter, which the others need: if its servers are " +
			"lost for good, first run `berth recover` on a server here")
	}
	if living := pl.respondingServers(ctx); len(living) > 0 {
		return berth.Invalid(pl.Datacenter + " is alive, with " + problems.Names(living) + ": remove its hosts there, " +
			"and its last server by name. If they were lost just now, try again in a minute")
	}
	return nil
}

// respondingServers also asks those that gossip has lost, since only the WAN port may be blocked.
func (pl *planner) respondingServers(ctx context.Context) []string {
	servers := pl.cfg.Directory.Federation()[pl.Datacenter]
	names := make([]string, len(servers))
	var asking sync.WaitGroup
	for i, srv := range servers {
		asking.Go(func() {
			who, err := pl.cfg.RPC.Identify(ctx, srv.Addr, rpc.QuickTimeout)
			if takesPart(srv.Status) || err == nil && who.Datacenter == pl.Datacenter {
				names[i] = srv.Name
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// identifyAll puts the servers last, so that an interrupted removal leaves the datacenter known.
func (pl *planner) identifyAll(context.Context) error {
	known := pl.removableHosts()
	for _, servers := range []bool{false, true} {
		for _, host := range known {
			if host.Datacenter == pl.Datacenter && host.Server == servers && !slices.Contains(pl.Hosts, host.Node) {
				pl.Hosts = append(pl.Hosts, host.Node)
			}
		}
	}
	pinned := pl.cfg.Store.State().Read().Pinned(pl.Datacenter) != "" // which the last step ends
	if !pinned && len(pl.Hosts) == 0 {
		return &berth.InvalidError{Status: http.StatusNotFound,
			Text: "there is no datacenter " + pl.Datacenter + ": see `berth catalog datacenters`"}
	}
	pl.Server, pl.Status = true, "gone"
	pl.note("This retires %s, with its services and keys. With a backup, `berth recover FILE` on a host there "+
		"would bring it back instead.", pl.Datacenter)
	pl.noteFailovers()
	return nil
}
