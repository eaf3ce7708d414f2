package decommission

import (
	"context"
	"net/http"
	"slices"
	"sync"

	"berth"
	"berth/internal/join/hostcert"
	"berth/internal/join/removal"
	"berth/internal/problems"
	"berth/store/internal/rpc"
)

// whole reports whether all hosts of a datacenter are to be removed.
func (h *Removal) whole() bool { return h.Node == removal.AllHosts }

// removes reports whether the removal takes out this host.
func (h *Removal) removes(datacenter, node string) bool {
	return datacenter == h.Datacenter && (h.whole() || hasName(h.nodes(), node))
}

// checkLost refuses to remove a datacenter that is still needed, or in use.
func (h *Removal) checkLost(ctx context.Context) error {
	switch {
	case !h.remote:
		return berth.Invalid(h.Datacenter + " is this host's datacenter: name one of its hosts, or run the command in another")
	case h.Datacenter == h.cfg.Self.Primary:
		return berth.Invalid(h.Datacenter + " is the primary datacenter, which the others need: if its servers are " +
			"lost for good, first run `berth recover` on a server here")
	}
	if living := h.respondingServers(ctx); len(living) > 0 {
		return berth.Invalid(h.Datacenter + " is alive, with " + problems.Names(living) + ": remove its hosts there, " +
			"and its last server by name. If they were lost just now, try again in a minute")
	}
	return nil
}

// respondingServers also asks those that gossip has lost, since only the WAN port may be blocked.
func (h *Removal) respondingServers(ctx context.Context) []string {
	servers := h.cfg.Directory.Federation()[h.Datacenter]
	names := make([]string, len(servers))
	var asking sync.WaitGroup
	for i, srv := range servers {
		asking.Go(func() {
			who, err := h.cfg.RPC.Identify(ctx, srv.Addr, rpc.QuickTimeout)
			if takesPart(srv.Status) || err == nil && who.Datacenter == h.Datacenter {
				names[i] = srv.Name
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// identifyAll puts the servers last, so that an interrupted removal leaves the datacenter known.
func (h *Removal) identifyAll(context.Context) error {
	known := h.knownHosts()
	if h.certified {
		for _, id := range h.cfg.Credentials.Roster().Removing {
			known = append(known, hostcert.Host{Identity: id})
		}
	}
	for _, servers := range []bool{false, true} {
		for _, host := range known {
			if host.Datacenter == h.Datacenter && host.Server == servers && !slices.Contains(h.Hosts, host.Node) {
				h.Hosts = append(h.Hosts, host.Node)
			}
		}
	}
	pinned := h.cfg.Store.State().Read().Pinned(h.Datacenter) != "" // which the last step ends
	if !pinned && len(h.Hosts) == 0 {
		return &berth.InvalidError{Status: http.StatusNotFound,
			Text: "there is no datacenter " + h.Datacenter + ": see `berth catalog datacenters`"}
	}
	h.Server, h.Status = true, "gone"
	h.note("This retires %s, with its services and keys. With a backup, `berth recover FILE` on a host there "+
		"would bring it back instead.", h.Datacenter)
	h.noteFailovers()
	return nil
}

// nodes names the hosts that are removed.
func (h *Removal) nodes() []string {
	if h.whole() || h.several {
		return h.Hosts
	}
	return []string{h.Node}
}

// subject is what the notes call the removed host or hosts.
func (h *Removal) subject() string {
	if h.whole() {
		return h.Datacenter
	}
	if h.several {
		return "each of these clients"
	}
	return h.Node
}
