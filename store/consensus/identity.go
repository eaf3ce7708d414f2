package consensus

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"berth/internal/signal"
)

// Raft takes two entries with the same index and term for the same entry. That is true only within
// one cluster, so votes, appends and snapshots carry the cluster's ID, and are refused by servers
// of other clusters.
const (
	// clusterKey is stored beside term and vote, where berth 0.1.0 preserves it after a rollback.
	clusterKey = "ClusterID"

	// stampPrefix marks the ID in the deprecated fields Leader and Candidate. Receivers, also
	// those of berth 0.1.0, read the sender's address from the header instead.
	stampPrefix = "berth-cluster-1:"

	// ownLeaderWait is how long a server without an ID waits for a leader that it knows, before
	// it follows one that may have joined while this server was down.
	ownLeaderWait = 5 * time.Second
)

// identity is the cluster that a log belongs to.
type identity struct {
	opened time.Time

	mu signal.Mutex // guards id; held while the first configuration is written
	id string
}

// ClusterID returns the ID of this server's cluster. It is "" on an empty server, and in a cluster
// from berth 0.1.0 until all voters are upgraded.
func (l *Log) ClusterID() string {
	l.identity.mu.Lock()
	defer l.identity.mu.Unlock()
	return l.identity.id
}

// AdoptClusterID stores id, unless this server already has a cluster ID.
func (l *Log) AdoptClusterID(id string) error {
	l.identity.mu.Lock()
	defer l.identity.mu.Unlock()
	return l.adoptLocked(id)
}

func (l *Log) adoptLocked(id string) error {
	if l.identity.id != "" || id == "" {
		return nil
	}
	if err := l.storeClusterID(id); err != nil {
		return err
	}
	if l.opt.OnClusterID != nil {
		l.opt.OnClusterID()
	}
	return nil
}

// storeClusterID needs the lock of l.identity.
func (l *Log) storeClusterID(id string) error {
	if l.disk != nil {
		if err := l.disk.rec.SetStable([]byte(clusterKey), []byte(id)); err != nil {
			return fmt.Errorf("store the cluster ID: %w", err)
		}
	}
	l.identity.id = id
	return nil
}

// NeverShared reports whether this server has stored a log that never had another voter.
func (l *Log) NeverShared() bool { return l.disk.neverShared() }

func (d *storage) neverShared() bool {
	if d == nil {
		return false
	}
	f, _ := d.rec.now()
	return !f.Shared
}

// unvetted reports whether this is a sole voter from berth 0.1.0 that has no ID yet. That version
// adds every server that it sees as a non-voter; one that is empty by now must not get this log.
func (l *Log) unvetted() bool { return l.ClusterID() == "" && l.Alone() }

// stamp returns the value for a request's field Leader or Candidate.
func (l *Log) stamp(unstamped []byte) []byte {
	if id := l.ClusterID(); id != "" {
		return []byte(stampPrefix + id)
	}
	return unstamped
}

// checkCluster refuses a request from another cluster.
func (l *Log) checkCluster(request any) error {
	stamp, stamped := carrier(request)
	if !stamped {
		return nil
	}
	_, vote := request.(*raft.RequestVoteRequest)
	return l.admit(header(request).ID, *stamp, !vote)
}

// admit returns why a request must not reach raft. A server without an ID takes its leader's.
func (l *Log) admit(sender, stamp []byte, leads bool) error {
	theirs := ""
	if id, ok := bytes.CutPrefix(stamp, []byte(stampPrefix)); ok {
		theirs = string(id)
	}
	l.identity.mu.Lock()
	defer l.identity.mu.Unlock()
	ours := l.identity.id
	joining := ""
	if ours == "" && l.opt.Joining != nil {
		joining = l.opt.Joining()
	}
	switch {
	case joining != "" && joining != theirs:
		return fmt.Errorf("the server at %s is about to join another cluster", l.opt.Addr)
	case ours != "" && ours == theirs:
		return nil
	case ours != "" && theirs != "", !l.knows(string(sender), ours != ""):
		return fmt.Errorf("the server at %s belongs to another cluster: run `berth health` there",
			l.opt.Addr)
	case leads:
		return l.adoptLocked(theirs)
	}
	return nil
}

// knows decides by membership whether a sender is of this cluster, while one of both has no ID.
func (l *Log) knows(sender string, identified bool) bool {
	servers, _ := l.Servers()
	_, leader := l.raft.Load().LeaderWithID()
	switch {
	case len(servers) == 0, string(leader) == sender:
		return true
	case slices.ContainsFunc(servers, func(s Server) bool { return s.Voter && s.ID == sender }):
		return true
	case identified, l.Alone():
		return false
	}
	silence := l.LastContact()
	if silence < 0 {
		silence = time.Since(l.identity.opened)
	}
	return silence > ownLeaderWait
}
