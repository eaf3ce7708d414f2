package recovery

import (
	"cmp"
	"crypto/rand"
	"slices"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/internal/join/clusterid"
	"berth/internal/join/hostcert"
)

// Backup is a snapshot archive that has been checked.
type Backup struct {
	Archive []byte

	Datacenter, Primary string
	Cluster             string // the origin of its ID; "" before 0.4.0
	History             string // the whole ID; "" if it was never recovered, and before 0.5.0
	Rows                Inventory
	Time                time.Time // zero if unknown
	Index               uint64    // of its state
	ACLMode             string

	Roster *hostcert.Roster // nil without host certificates
	Hosts  []string         // addresses of the agents in its catalog, without ports

	OnServers []*berth.ServiceInstance // the instances that its servers had

	Replaces []string // the IDs that the cluster is known to have had
}

// Founding returns the start of a cluster that a client founds in place of the lost one. archive has no data of users.
func Founding(lost string, archive []byte) *Backup {
	return &Backup{Archive: archive, Cluster: clusterid.Successor(lost), Time: time.Now()}
}

// NewAuthority returns the credentials of such a cluster's server. Its roster expects the hosts of the lost cluster.
func NewAuthority(node, datacenter, gossipKey string, former []Host) (*hostcert.Credentials, error) {
	c, err := hostcert.Found(hostcert.Identity{Node: node, Datacenter: datacenter, Server: true}, gossipKey)
	if err != nil {
		return nil, err
	}
	for _, h := range former {
		id := hostcert.Identity{Node: h.Node, Datacenter: datacenter, Server: h.Server}
		c.Roster.Former = append(c.Roster.Former, hostcert.FormerHost{Identity: id, IP: h.Address})
	}
	return c, nil
}

// Unrelated reports whether the backup is surely of another cluster than a host's. That host's ID may be "", and its
// roster nil.
func (b *Backup) Unrelated(id, datacenter string, r *hostcert.Roster) bool {
	rosters := b.Roster != nil && r != nil
	switch {
	case datacenter != b.Datacenter:
		return true
	case rosters && (b.Has(r) || r.Absorbed[b.Roster.ID] != 0): // the datacenter may have been rebuilt under a new ID
		return false
	case id != "" && b.Cluster != "":
		return clusterid.Relate(id, b.Cluster) == clusterid.Unrelated
	}
	return rosters
}

// Learn takes a later state of the backup's roster, so that a recovery rolls back as little trust as it can.
func (b *Backup) Learn(r *hostcert.Roster) {
	if b.Has(r) && r.Serial > b.Roster.Serial && r.AuthorityKey != nil {
		b.Roster, b.Primary = r, cmp.Or(r.Primary, b.Primary)
	}
}

// Has reports whether r is a state of the backup's roster. Both may be missing.
func (b *Backup) Has(r *hostcert.Roster) bool {
	return b.Roster != nil && r != nil && r.ID == b.Roster.ID
}

// Visitor returns credentials with which to ask the cluster's servers. They are listed nowhere. own are as for Certify.
func (b *Backup) Visitor(node string, own *hostcert.Credentials) (c *hostcert.Credentials, err error) {
	r := *b.Roster
	if own != nil && b.Has(own.Roster) && own.Roster.Serial > r.ClientSerial {
		r.GossipKeys = own.Roster.GossipKeys
	}
	c = &hostcert.Credentials{Key: hostcert.NewKey()}
	c.Grant, err = r.Issue(hostcert.Identity{Node: node, Datacenter: b.Datacenter, Server: true}, c.Key.Public())
	return c, err
}

// Certify returns the credentials of the recovered server. own are those that the host has, or nil. gossipKey is used
// only if the host knows that a server with the backup's secrets was removed since.
func (b *Backup) Certify(node string, own *hostcert.Credentials, gossipKey string) (c *hostcert.Credentials, err error) {
	c, r := &hostcert.Credentials{Key: hostcert.NewKey()}, b.Roster
	id := hostcert.Identity{Node: node, Datacenter: b.Datacenter, Server: true}
	var known *hostcert.Roster
	if own != nil && b.Has(own.Roster) {
		known = own.Roster
		// A client gets a new key, since any server that is left would go on taking its present one for a client's.
		if listed, ok := r.WithKey(own.Key.Public()); ok && listed.Identity == id {
			c.Key = own.Key
		}
	}
	if b.Primary == b.Datacenter { // elsewhere the server asks the primary datacenter to list it
		r, err = r.Edit(func(next *hostcert.Roster) error {
			if err := catchUp(next, known, gossipKey); err != nil {
				return err
			}
			awaitAll(next, b.Datacenter)
			next.BeginEra()
			return next.List(hostcert.Host{Identity: id, Key: c.Key.Public()}, true)
		})
	}
	if err == nil {
		c.Grant, err = r.Issue(id, c.Key.Public())
	}
	return c, err
}

// catchUp brings a backup's roster up to what a client knows. ofClient may be nil.
func catchUp(r, ofClient *hostcert.Roster, gossipKey string) error {
	if ofClient == nil || ofClient.Serial <= r.ClientSerial {
		return nil
	}
	r.Serial = max(r.Serial, ofClient.Serial) // the next era must follow the client's, whatever the clock says
	if slices.Equal(ofClient.Authorities[0], r.Authorities[0]) {
		r.GossipKeys = ofClient.GossipKeys
		return nil
	}
	for _, h := range ofClient.Revoked {
		if entry, listed := r.WithKey(h.Key); listed {
			r.Revoke(entry.Datacenter, entry.Node)
		}
	}
	r.Exposed = true
	return r.Rotate(gossipKey)
}

// awaitAll has doctor expect the hosts that the backup lists without an address: those that had only just joined, and
// with a roster of 0.3.0 all, in any datacenter.
func awaitAll(r *hostcert.Roster, datacenter string) {
	located := slices.ContainsFunc(r.Hosts, hostcert.Host.IsExpected)
	for i, h := range r.Hosts {
		r.Hosts[i].Awaited = h.Awaited || h.Gossip == "" && (h.Datacenter == datacenter || !located)
	}
}

// NewID returns an ID for the recovered cluster.
func (b *Backup) NewID(origin string) string {
	return clusterid.Restored(cmp.Or(b.History, origin), clusterid.Point{Index: b.Index, Time: b.Time}, time.Now(), b.Replaces)
}

// Stage writes the files from which an empty server makes the backup its state, at its next start. It returns the origin
// of the cluster ID that the server will have.
func (b *Backup) Stage(dataDir string) (origin string, err error) {
	origin = cmp.Or(b.Cluster, rand.Text())
	id := b.NewID(origin)
	if err := datadir.ClusterID.In(dataDir).Save(id + "\n"); err != nil {
		return "", err
	}
	return origin, disk.Replace(datadir.Recovery.In(dataDir).Path, b.Archive, 0o600)
}

// KeptPrefix begins the names of the directories, in the data directory, that have what a recovery has replaced.
const KeptPrefix = "before-recover-"
