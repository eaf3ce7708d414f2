package consensus

import (
	"errors"
	"sync"

	"github.com/hashicorp/raft"
)

// raftTransport adds the cluster ID (identity.go) and two more things to the library's transport.
//
// Pipelines end after a refusal. The library then reads no more answers, but notices the refusal only between two sends. A
// send that waits for space in the queue of answers could wait until the leader changes. Until then the follower would get
// no entries, although heartbeats go on.
//
// Votes are checked. raft only looks at the log as it is now. A server whose files were damaged or removed lacks entries that
// it had confirmed. Until the other servers have sent them, it must not lead, and votes only for a server that has all of
// them.
type raftTransport struct {
	*raft.NetworkTransport
	log  *Log
	disk *storage
	rpcs chan raft.RPC // what came in, without the votes that are refused here
}

var errNotWhole = errors.New("this server is being filled after damage of its files, and cannot lead yet")

// Consumer returns the channel of incoming requests.
func (t raftTransport) Consumer() <-chan raft.RPC { return t.rpcs }

// pass passes requests on to raft until stop is closed.
func (t raftTransport) pass(stop <-chan struct{}) {
	for {
		select {
		case rpc := <-t.NetworkTransport.Consumer():
			if t.log.refuseForeign(rpc) || t.refused(rpc) {
				continue
			}
			select {
			case t.rpcs <- rpc:
			case <-stop:
				return
			}
		case <-stop:
			return
		}
	}
}

// refused answers a candidate that lacks entries which this server once had.
func (t raftTransport) refused(rpc raft.RPC) bool {
	var last Position
	var no any
	switch req := rpc.Command.(type) {
	case *raft.AppendEntriesRequest:
		if t.disk.unsure() {
			// With an entry of this term it has all of the terms before, and with this index all of this one.
			_ = t.disk.expect(Position{Term: req.Term, Index: req.LeaderCommitIndex}) // else at the next one
		}
		return false
	case *raft.RequestVoteRequest:
		last, no = Position{Term: req.LastLogTerm, Index: req.LastLogIndex}, &raft.RequestVoteResponse{}
	case *raft.RequestPreVoteRequest:
		last, no = Position{Term: req.LastLogTerm, Index: req.LastLogIndex}, &raft.RequestPreVoteResponse{}
	default:
		return false
	}
	if t.disk.mayLead(last) {
		return false
	}
	rpc.Respond(no, nil)
	return true
}

// RequestVote asks for a vote.
func (t raftTransport) RequestVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if t.disk.missing() != (Position{}) {
		return errNotWhole
	}
	return t.NetworkTransport.RequestVote(id, addr, t.log.stampedVote(*req), resp)
}

// RequestPreVote asks whether a vote would be given.
func (t raftTransport) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if t.disk.missing() != (Position{}) {
		return errNotWhole
	}
	return t.NetworkTransport.RequestPreVote(id, addr, req, resp)
}

// AppendEntriesPipeline opens a pipeline to a follower.
func (t raftTransport) AppendEntriesPipeline(id raft.ServerID, addr raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.NetworkTransport.AppendEntriesPipeline(id, addr)
	if err != nil {
		return nil, err
	}
	return newPipeline(stampedPipeline{p, t.log}, t.log), nil
}

// pipeline passes answers on. After a refusal it closes itself, which ends a send that waits.
type pipeline struct {
	raft.AppendPipeline
	answers chan raft.AppendFuture
	close   sync.Once
	closed  chan struct{}
	running sync.WaitGroup

	sending sync.Mutex                // held during a send, and guards sequel
	sequel  raft.AppendEntriesRequest // without entries, and follows the last request (announce.go)
	sent    chan struct{}             // has one slot: entries have been sent
}

func newPipeline(p raft.AppendPipeline, commits commitSource) *pipeline {
	w := &pipeline{AppendPipeline: p, answers: make(chan raft.AppendFuture), closed: make(chan struct{})}
	w.sent = make(chan struct{}, 1)
	w.running.Go(w.pass)
	w.running.Go(func() { w.announceCommits(commits) })
	return w
}

// Consumer returns the answers in the order of the requests, up to the first refusal.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close ends the pipeline.
func (p *pipeline) Close() error {
	p.close.Do(func() { close(p.closed) })
	err := p.AppendPipeline.Close()
	p.running.Wait()
	return err
}

func (p *pipeline) pass() {
	for {
		var f raft.AppendFuture
		select {
		case f = <-p.AppendPipeline.Consumer():
		case <-p.closed:
			return
		}
		select {
		case p.answers <- f:
		case <-p.closed:
			return
		}
		if a := f.Response(); !a.Success || a.Term > f.Request().Term {
			_ = p.AppendPipeline.Close()
			return
		}
	}
}
