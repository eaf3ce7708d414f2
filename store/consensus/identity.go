package consensus

//lint:file-ignore SA1019 the deprecated fields carry the cluster ID, see stampPrefix

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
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

	mu sync.Mutex // guards id; held while the first configuration is written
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
	if l.disk != nil {
		if err := l.disk.rec.SetStable([]byte(clusterKey), []byte(id)); err != nil {
			return fmt.Errorf("store the cluster ID: %w", err)
		}
	}
	l.identity.id = id
	if l.opt.OnClusterID != nil {
		l.opt.OnClusterID()
	}
	return nil
}

// NeverShared reports whether this server has stored a log that never had another voter.
func (l *Log) NeverShared() bool {
	if l.disk == nil {
		return false
	}
	f, _ := l.disk.rec.now()
	return !f.Shared
}

// sovereign reports whether no other server can be this log's leader. A server that is being
// refilled may pass through an old configuration in which it was alone.
func (l *Log) sovereign() bool { return l.Alone() && l.disk.missing() == Position{} }

// unvetted reports whether this is a sole voter from berth 0.1.0 that has no ID yet. That version
// adds every server that it sees as a non-voter; one that is empty by now must not get this log.
func (l *Log) unvetted() bool { return l.ClusterID() == "" && l.sovereign() }

// stamp returns the value for a request's field Leader or Candidate.
func (l *Log) stamp(unstamped []byte) []byte {
	if id := l.ClusterID(); id != "" {
		return []byte(stampPrefix + id)
	}
	return unstamped
}

// refuseForeign responds to a request from another cluster, and reports whether it did.
func (l *Log) refuseForeign(rpc raft.RPC) bool {
	var err error
	var response any
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		err, response = l.admit(req.ID, req.Leader, true), &raft.AppendEntriesResponse{}
	case *raft.InstallSnapshotRequest:
		err, response = l.admit(req.ID, req.Leader, true), &raft.InstallSnapshotResponse{}
	case *raft.RequestVoteRequest:
		err, response = l.admit(req.ID, req.Candidate, false), &raft.RequestVoteResponse{}
	}
	if err == nil {
		return false
	}
	if rpc.Reader != nil { // else the snapshot would be read as the next request
		_, _ = io.Copy(io.Discard, rpc.Reader)
	}
	rpc.Respond(response, err)
	return true
}

var errStarting = errors.New("the server is starting")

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
	case l.raft.Load() == nil:
		return errStarting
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
	case identified, l.sovereign():
		return false
	}
	silence := l.LastContact()
	if silence < 0 {
		silence = time.Since(l.identity.opened)
	}
	return silence > ownLeaderWait
}

// SetHeartbeatHandler checks heartbeats too, which bypass Consumer.
func (t raftTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if !t.log.refuseForeign(rpc) {
			handle(rpc)
		}
	})
}

// AppendEntries sends entries or a heartbeat.
func (t raftTransport) AppendEntries(id raft.ServerID, addr raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	if t.log.unvetted() {
		return errStarting
	}
	req.Leader = t.log.stamp(req.Leader)
	return t.NetworkTransport.AppendEntries(id, addr, req, resp)
}

// InstallSnapshot sends a snapshot.
func (t raftTransport) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress,
	req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	if t.log.unvetted() {
		return errStarting
	}
	req.Leader = t.log.stamp(req.Leader)
	return t.NetworkTransport.InstallSnapshot(id, addr, req, resp, data)
}

// stampedVote returns a copy, because raft sends one request to all voters at once.
func (l *Log) stampedVote(req raft.RequestVoteRequest) *raft.RequestVoteRequest {
	req.Candidate = l.stamp(req.Candidate)
	return &req
}

type stampedPipeline struct {
	raft.AppendPipeline
	log *Log
}

// AppendEntries queues entries.
func (p stampedPipeline) AppendEntries(
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	req.Leader = p.log.stamp(req.Leader)
	return p.AppendPipeline.AppendEntries(req, resp)
}
