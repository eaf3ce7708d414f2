package hostinit

import (
	"bytes"
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
	"berth/internal/join/hostcert"
	"berth/internal/join/recovery"
	"berth/store"
	"berth/store/gossip"
)

// These steps of a recovery make a client the server of a new cluster.

// planEmpty starts a cluster with new secrets, since this host has no authority over the former one.
func (r *recoverer) planEmpty(p *plan) error {
	name := r.host.cfg.Node.Datacenter
	if err := r.host.contradiction("primary_datacenter", name, "the new cluster has only"); err != nil {
		return err
	}
	p.file = r.host.withMember(p.file.With("primary_datacenter", name), r.host.ownKey(), berth.ACLDeny, true)
	if r.host.ownKey() == "" {
		p.certify = func(context.Context) (*hostcert.Credentials, error) {
			return recovery.NewAuthority(p.cfg.Node.Name, name, gossip.NewKey(), r.former)
		}
	}
	return nil
}

// readRemains sets r.former, and returns the first state of the new cluster.
func (r *recoverer) readRemains(ctx context.Context) (archive []byte, err error) {
	if r.host.running {
		admin := r.host.agent.Admin
		err = errors.Join(admin.Get(ctx, recovery.PathOwn, nil, &archive), admin.Get(ctx, recovery.PathHosts, nil, &r.former))
	} else {
		var empty bytes.Buffer
		err = store.SaveEmpty(&empty, r.host.cfg.Node.Datacenter)
		archive = empty.Bytes()
	}
	r.addStoredHosts()
	node, own := r.host.cfg.Node, r.host.credentials
	r.former = slices.DeleteFunc(r.former, func(h recovery.Host) bool {
		return h.Node == node.Name || own != nil && own.Roster.Removed(node.Datacenter, h.Node)
	})
	slices.SortFunc(r.former, func(a, b recovery.Host) int { return strings.Compare(a.Node, b.Node) })
	return archive, err
}

// addStoredHosts adds the roster's servers and gossip's last members, for an agent that is stopped or has no catalog.
func (r *recoverer) addStoredHosts() {
	hasCatalog := len(r.former) > 0
	add := func(node, addr string, server bool) {
		if !slices.ContainsFunc(r.former, func(h recovery.Host) bool { return strings.EqualFold(h.Node, node) }) {
			ip, _, _ := net.SplitHostPort(addr) // without one the host is only listed
			r.former = append(r.former, recovery.Host{Node: node, Server: server, Address: ip})
		}
	}
	if r.host.credentials != nil {
		for _, h := range r.host.credentials.Roster.Hosts {
			if h.Datacenter == r.host.cfg.Node.Datacenter {
				add(h.Node, h.Addr, h.Server)
			}
		}
	}
	if hasCatalog { // gossip's file also has the hosts that have left or were removed
		return
	}
	for node, addr := range lastaddr.Members(datadir.LANMembers.In(r.host.dataDir).Path) {
		add(node, addr, false)
	}
}
