package hostcert

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"

	"berth"
	"berth/internal/text/plain"
)

// Roster says who belongs to a cluster and to the datacenters federated with it. One that is in use
// never changes: see Edit.
type Roster struct {
	ID           string
	Serial       int64            // rises with each change; see nextSerial
	ClientSerial int64            // Serial at the last change of what ForClient returns
	Absorbed     map[string]int64 `json:",omitempty"` // ID and Serial of rosters that restores have brought
	Converting   bool             `json:",omitempty"` // the gossip key still opens the server port

	// Primary is the datacenter that `berth recover` has made the primary one. It outranks primary_datacenter.
	Primary string `json:",omitempty"`

	Authorities  [][]byte // root certificates: the one that issues, then those of absorbed rosters
	Endorsements [][]byte `json:",omitempty"` // certificates by which former authorities vouch for later ones
	AuthorityKey Key      `json:",omitempty"`
	Exposed      bool     `json:",omitempty"` // Rotate must replace the authority

	GossipKeys []string // in base64, the primary one first
	Hosts      []Host
	Revoked    []Host `json:",omitempty"`

	// Removing has the hosts that `berth remove` has revoked since the last Rotate. Their secrets are still in force.
	Removing []Identity `json:",omitempty"`

	// Former has the hosts that may run a second cluster. Servers of 0.4.0 drop it.
	Former []FormerHost `json:",omitempty"`

	// Carried has the clients from before the present authority, whose certificates only a server can renew. Other
	// clients know them by this list meanwhile. Agents of 0.4.0 drop it.
	Carried []Host `json:",omitempty"`
}

// Host is an entry of the roster.
type Host struct {
	Identity
	Key       PublicKey
	WasServer bool `json:",omitempty"` // it has had the authority's key

	// Servers add these themselves. A host that has missed a gossip key finds them by their server ports.
	NodeID  string `json:",omitempty"`
	Addr    string `json:",omitempty"`
	WANAddr string `json:",omitempty"`

	// Leaders record these: the last known addresses in the LAN and the WAN pool. A host is expected in each pool for
	// which it has one. Clients do not get them, and servers of 0.3.0 drop them.
	Gossip    string `json:",omitempty"`
	WANGossip string `json:",omitempty"`
	// Awaited marks a host of a backup that is expected without an address, until a leader has seen it.
	Awaited bool `json:",omitempty"`
}

// maxEndorsements keeps a handshake small, and below the 100 signatures that crypto/x509 checks.
const maxEndorsements = 32

// maxCarried keeps the clients' roster small. In a larger datacenter they do not connect to each other.
const maxCarried = 256

// ErrRevoked refuses the key of a host that was removed, or replaced by a namesake.
var ErrRevoked = errors.New("this host's certificate was revoked")

// NewRoster returns a roster with a new authority and no hosts.
func NewRoster(gossipKeys []string) (*Roster, error) {
	r := &Roster{ID: berth.NewUUID(), Serial: 1, ClientSerial: 1, GossipKeys: gossipKeys}
	return r, r.setAuthority(NewKey())
}

func (r *Roster) setAuthority(key Key) error {
	root, err := key.endorse(key.Public())
	r.AuthorityKey, r.Authorities, r.Exposed = key, [][]byte{root}, false
	return err
}

// Enforced reports whether only host certificates open the server port. r may be nil.
func (r *Roster) Enforced() bool { return r != nil && !r.Converting }

// Supersedes reports whether r is later than the roster with this ID and Serial. Serials follow the clock, so they also
// order the rosters of two recoveries. Whether a host may move to another ID is for its follower to decide.
func (r *Roster) Supersedes(id string, serial int64) bool {
	return r.Serial > serial || id != r.ID && r.Absorbed[id] != 0
}

// Named returns the entry of a node.
func (r *Roster) Named(datacenter, node string) (Host, bool) {
	return find(r.Hosts, func(h Host) bool { return h.Is(datacenter, node) })
}

// WithKey returns the entry that has a key.
func (r *Roster) WithKey(key PublicKey) (Host, bool) {
	return find(r.Hosts, func(h Host) bool { return h.Key == key })
}

// Removed reports whether a node's last certificate was revoked.
func (r *Roster) Removed(datacenter, node string) bool {
	named := func(h Host) bool { return h.Is(datacenter, node) }
	return slices.ContainsFunc(r.Revoked, named) && !slices.ContainsFunc(r.Hosts, named)
}

// Retired reports whether the server with a node ID was revoked, and has no later certificate. A roster that has never
// listed the ID says nothing about it. r may be nil.
func (r *Roster) Retired(id string) bool {
	if r == nil || id == "" {
		return false
	}
	hasID := func(h Host) bool { return h.Server && h.NodeID == id }
	former, revoked := find(r.Revoked, hasID)
	namesake, _ := r.Named(former.Datacenter, former.Node)
	undecided := namesake.Server && namesake.NodeID == "" // it may have kept the ID, and has yet to say so
	return revoked && !undecided && !slices.ContainsFunc(r.Hosts, hasID)
}

// RevokedAs returns the revoked entries that a removal of node has to finish. Those of earlier hosts with that name
// count only until the authority is replaced.
func (r *Roster) RevokedAs(datacenter, node string) []Host {
	named := slices.DeleteFunc(slices.Clone(r.Revoked), func(h Host) bool { return !h.Is(datacenter, node) })
	switch {
	case r.Exposed:
		return named
	case r.Removed(datacenter, node):
		return named[len(named)-1:]
	}
	return nil
}

func (r *Roster) isRevoked(key PublicKey) bool {
	return slices.ContainsFunc(r.Revoked, func(h Host) bool { return h.Key == key })
}

func find(hosts []Host, is func(Host) bool) (Host, bool) {
	if i := slices.IndexFunc(hosts, is); i >= 0 {
		return hosts[i], true
	}
	return Host{}, false
}

// ForClient returns what a client needs to verify servers, to refuse revoked clients, and to gossip.
func (r *Roster) ForClient() *Roster {
	var servers, revoked []Host
	for _, h := range r.Hosts {
		if h.WasServer {
			servers = append(servers, h.Unlocated())
		}
	}
	for _, h := range r.Revoked {
		if !h.WasServer || !r.Removed(h.Datacenter, h.Node) {
			h = Host{Key: h.Key} // without its name, or Removed would hold for a client that has it now
		}
		revoked = append(revoked, h)
	}
	return &Roster{
		ID: r.ID, Serial: r.ClientSerial, ClientSerial: r.ClientSerial, Absorbed: r.Absorbed,
		Converting: r.Converting, Primary: r.Primary, Authorities: r.Authorities, Endorsements: r.Endorsements,
		GossipKeys: r.GossipKeys, Hosts: servers, Revoked: revoked, Carried: r.Carried,
	}
}

// For returns as much of the roster as a host may have.
func (r *Roster) For(id Identity) *Roster {
	if id.Server {
		return r
	}
	return r.ForClient()
}

// Issue signs a certificate for a host. It does not list the host.
func (r *Roster) Issue(id Identity, key PublicKey) (Grant, error) {
	der, err := r.AuthorityKey.sign(hostTemplate(id), key)
	return Grant{Certificate: der, Roster: r.For(id)}, err
}

// Edit returns the roster that change makes of a copy, or r itself if nothing has changed.
func (r *Roster) Edit(change func(*Roster) error) (*Roster, error) {
	next := *r
	next.Absorbed, next.GossipKeys = maps.Clone(r.Absorbed), slices.Clone(r.GossipKeys)
	next.Authorities, next.Endorsements = slices.Clone(r.Authorities), slices.Clone(r.Endorsements)
	next.Hosts, next.Revoked, next.Removing = slices.Clone(r.Hosts), slices.Clone(r.Revoked), slices.Clone(r.Removing)
	if err := change(&next); err != nil || reflect.DeepEqual(r, &next) {
		return r, err
	}
	// Addresses change without an operator, and must not make a rolled-back roster outrank the revocations since.
	if reflect.DeepEqual(r.unlocated(), next.unlocated()) {
		next.Serial++
		return &next, nil
	}
	next.Serial = nextSerial(next.Serial)
	if !reflect.DeepEqual(r.ForClient(), next.ForClient()) {
		next.ClientSerial = next.Serial
	}
	return &next, nil
}

// List adds a host, or updates the entry with its key. With replace it revokes the key of a namesake,
// as for a host that was installed again.
func (r *Roster) List(h Host, replace bool) error {
	switch {
	case h.Node == "" || h.Datacenter == "" || h.Key == "":
		return errors.New("a host needs a node name, a datacenter and a key")
	case r.isRevoked(h.Key):
		return ErrRevoked
	}
	r.dropFormer(h.Datacenter, h.Node)
	h.WasServer = h.WasServer || h.Server
	if other, ok := r.Named(h.Datacenter, h.Node); ok && other.Key != h.Key {
		if !replace || other.Server && !h.Server {
			return fmt.Errorf("the name %q belongs to another %s: set node_name, or if that host is gone, "+
				"run on a server: berth remove %s", h.Node, other.Role(), plain.Operand(other.Node))
		}
		r.revoke(other)
		h.WasServer, r.Exposed = h.WasServer || other.WasServer, r.Exposed || other.WasServer
	}
	if i := slices.IndexFunc(r.Hosts, func(old Host) bool { return old.Key == h.Key }); i >= 0 {
		h.WasServer = h.WasServer || r.Hosts[i].WasServer
		r.Exposed = r.Exposed || r.Hosts[i].Server && !h.Server
		h.Gossip, h.WANGossip = cmp.Or(h.Gossip, r.Hosts[i].Gossip), cmp.Or(h.WANGossip, r.Hosts[i].WANGossip)
		h.Awaited = r.Hosts[i].Awaited
		r.Hosts[i] = h
	} else {
		r.Hosts = append(r.Hosts, h)
	}
	return nil
}

// Revoke removes a node. It brings no new secret, because a server that is being removed may still
// receive the log: Rotate does that.
func (r *Roster) Revoke(datacenter, node string) {
	if h, ok := r.Named(datacenter, node); ok {
		r.revoke(h)
		if ip, _, _ := net.SplitHostPort(h.Addr); ip != "" { // a server that has not left by itself
			r.addRemoved(FormerHost{Identity: h.Identity, IP: ip})
		}
		r.Exposed = r.Exposed || h.WasServer
	} else if former, ok := r.dropFormer(datacenter, node); ok {
		r.addRemoved(former)
	} else if !r.Removed(datacenter, node) {
		// It may have joined while the primary datacenter was down. Only a new authority ends a
		// certificate whose key is unknown.
		r.Exposed = true
	}
}

func (r *Roster) revoke(h Host) {
	r.Hosts = slices.DeleteFunc(r.Hosts, func(other Host) bool { return other.Key == h.Key })
	r.Revoked = append(r.Revoked, Host{Identity: h.Identity, Key: h.Key, WasServer: h.WasServer, NodeID: h.NodeID})
}

// MarkRemoving records that the removal of a host needs a Rotate.
func (r *Roster) MarkRemoving(id Identity) {
	if !slices.Contains(r.Removing, id) {
		r.Removing = append(r.Removing, id)
	}
}

// Rotate replaces the secrets that revoked hosts have.
func (r *Roster) Rotate(gossipKey string) error {
	r.GossipKeys, r.Removing = []string{gossipKey}, nil
	if !r.Exposed {
		return nil
	}
	former := r.AuthorityKey
	if err := r.setAuthority(NewKey()); err != nil {
		return err
	}
	r.carryClients()
	return r.endorseBy(former)
}

func (r *Roster) carryClients() {
	r.Carried = nil
	count := map[string]int{}
	for _, h := range slices.Backward(r.Hosts) { // the newest first, since the others may be long gone
		if !h.WasServer && count[h.Datacenter] < maxCarried {
			count[h.Datacenter]++
			r.Carried = append(r.Carried, Host{Identity: h.Identity, Key: h.Key})
		}
	}
}

// endorseBy lets hosts that trust a former authority verify the present one.
func (r *Roster) endorseBy(former Key) error {
	der, err := former.endorse(r.AuthorityKey.Public())
	r.Endorsements = append(r.Endorsements, der)
	r.Endorsements = r.Endorsements[max(0, len(r.Endorsements)-maxEndorsements):]
	return err
}

// MayReplace reports whether r may be that of a cluster which `berth init` has started in place of the lost one with the
// roster old: it has one host, or a server at an address of the lost servers.
func (r *Roster) MayReplace(old *Roster) bool {
	return len(r.Hosts) <= 1 || slices.ContainsFunc(r.Hosts, func(h Host) bool {
		return h.Addr != "" && slices.ContainsFunc(old.Hosts, func(lost Host) bool { return lost.Addr == h.Addr })
	})
}

// Absorb takes over the hosts of another cluster's roster, from a restored snapshot. Where names
// collide, the present host stays.
func (r *Roster) Absorb(old *Roster) error {
	if old.ID == r.ID || r.Absorbed[old.ID] >= old.Serial {
		return nil
	}
	absorbed := map[string]int64{}
	maps.Copy(absorbed, old.Absorbed)
	maps.Copy(absorbed, r.Absorbed)
	absorbed[old.ID] = old.Serial
	r.Absorbed = absorbed
	for _, h := range old.Revoked {
		if !r.isRevoked(h.Key) {
			r.revoke(h)
		}
	}
	located := old.isLocated()
	for _, h := range old.Hosts {
		// The other cluster may still run, as when a backup is tried out: it must get no calls from here.
		expected := h.IsExpected() || h.WANGossip != "" || !located
		h.forgetAddresses()
		h.Awaited = expected
		if _, listed := r.WithKey(h.Key); !listed && !r.isRevoked(h.Key) && r.List(h, false) != nil {
			r.revoke(h)
		}
	}
	r.Serial = max(r.Serial, old.Serial) // for its era
	for _, id := range old.Removing {
		r.MarkRemoving(id)
	}
	// Hosts that joined after the snapshot need the old authority, until the next rotation.
	r.Authorities, r.Exposed = append(r.Authorities, old.Authorities...), true
	r.Endorsements = slices.Concat(old.Endorsements, r.Endorsements)
	return r.endorseBy(old.AuthorityKey)
}
