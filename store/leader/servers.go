package leader

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/store/consensus"
	"berth/store/member"
)

// addServer adds a living server to raft. A new server begins as non-voter, and autopilot promotes it. For a known server it
// renews the address.
func (d *members) addServer(srv member.Server) error {
	if d.departing.has(srv.ID) {
		return nil
	}
	voter, found := false, false
	all, _ := d.Raft.Servers()
	for _, x := range all {
		switch {
		case x.ID == srv.ID && x.Addr == srv.Addr:
			return nil
		case x.ID == srv.ID:
			voter, found = x.Voter, true
		}
	}
	if i := slices.IndexFunc(all, func(x consensus.Server) bool { return x.Addr == srv.Addr }); i >= 0 {
		if err := d.freeAddress(all[i], srv, found); err != nil {
			return err
		}
	}
	if !found && srv.ID == d.Self.ID {
		return nil // this server leaves
	}
	if !found && srv.Bootstrap && srv.Features == "" { // later versions refuse a leader once they have bootstrapped
		return fmt.Errorf("server %q has bootstrap_expect 1 and may lead a cluster of its own: set bootstrap_expect to the same number on all servers, or remove its raft directory", srv.Name)
	}
	if voter {
		d.Log.Info("server has a new address", "server", srv.Name, "addr", srv.Addr)
	} else {
		d.Log.Info("adding server to raft as non-voter", "server", srv.Name, "addr", srv.Addr)
	}
	if err := d.Raft.AddServer(consensus.Server{ID: srv.ID, Addr: srv.Addr, Voter: voter}); err != nil {
		return fmt.Errorf("add server %s to raft: %w", srv.Addr, err)
	}
	return nil
}

// freeAddress takes an address from the server that raft has there, because raft allows no address twice. That server
// keeps its vote unless the one at its address is new and replaces it: the quorum may need it.
func (d *members) freeAddress(former consensus.Server, now member.Server, known bool) error {
	moved := false
	for _, srv := range d.servers() {
		if srv.ID != former.ID || srv.Status != berth.MemberAlive {
			continue
		}
		if moved = srv.Addr != now.Addr; known && !moved {
			return fmt.Errorf("gossip has both %s and %s at %s, until one of them fails", srv.Name, now.Name, now.Addr)
		}
	}
	if !known && !moved {
		d.Log.Info("a server came back under a new ID: removing its old one from raft", "server", now.Name, "old_id", former.ID)
		if err := d.Raft.RemoveServer(former.ID); err != nil {
			return fmt.Errorf("remove server %s from raft: %w", former.ID, err)
		}
		return nil
	}
	d.Log.Info("a server has the former address of another one", "server", now.Name, "addr", now.Addr, "other_id", former.ID)
	host, _, _ := net.SplitHostPort(former.Addr) // gossip has made it
	former.Addr = net.JoinHostPort(host, "0")    // until gossip brings its new one
	if err := d.Raft.AddServer(former); err != nil {
		return fmt.Errorf("take the address %s from server %s: %w", now.Addr, former.ID, err)
	}
	if moved {
		d.lookAgain()
	}
	return nil
}

// removeServer removes a server from raft, if it is there.
func (d *members) removeServer(id, name string) error {
	all, _ := d.Raft.Servers()
	if !slices.ContainsFunc(all, func(x consensus.Server) bool { return x.ID == id }) {
		return nil
	}
	err := d.Raft.RemoveServer(id)
	if err == nil {
		d.Log.Info("server left, removing it from raft", "server", name)
	}
	return err
}

// removeRetired removes the servers that the roster has revoked, as when a host was installed again under its name.
func (d *members) removeRetired() (err error) {
	all, _ := d.Raft.Servers()
	for _, x := range all {
		if x.ID != d.Self.ID && d.roster().Retired(x.ID) { // a revoked leader stops by itself
			err = errors.Join(err, d.removeServer(x.ID, x.Addr))
		}
	}
	return err
}

// Remove removes a server that is about to leave from raft. If the server stays, it is added again after departLimit.
func (l *Leader) Remove(id string) error {
	l.members.departing.add(id)
	time.AfterFunc(departLimit+time.Millisecond, l.LookAgain)
	return l.members.removeServer(id, id)
}

// departLimit is how long a server has to end after it asked to be removed.
const departLimit = 10 * time.Second

// departures are the servers that this leader removed from raft because they are about to leave. Gossip still shows them alive
// for a moment. If the leader added and promoted them again, the other servers might be too few to remove them once more. The
// zero value is ready.
type departures struct {
	mu    sync.Mutex // guards until
	until map[string]time.Time
}

func (d *departures) add(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.until == nil {
		d.until = map[string]time.Time{}
	}
	d.until[id] = time.Now().Add(departLimit)
}

// gone removes a server from the departures: it has left or failed in gossip, and may come back.
func (d *departures) gone(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.until, id)
}

func (d *departures) has(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Now().Before(d.until[id])
}
