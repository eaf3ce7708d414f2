package consensus

import (
	"errors"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// raftTransport is the library's transport with berth's checks. Every request that leaves passes
// seal, and every request that arrives passes refuse.
type raftTransport struct {
	*raft.NetworkTransport
	log *Log
}

// Consumer returns the channel of incoming requests.
func (t raftTransport) Consumer() <-chan raft.RPC { return t.log.requests }

// SetHeartbeatHandler checks heartbeats too, which bypass Consumer.
//
// Raft's fast path runs beside its main loop, so it gets only heartbeats that change neither term nor role. Otherwise
// a deposed leader would write entries in its successor's term: https://github.com/hashicorp/raft/issues/695.
func (t raftTransport) SetHeartbeatHandler(fastPath func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if t.log.refuse(rpc) {
			return
		}
		r, term := t.log.raft.Load(), rpc.Command.(*raft.AppendEntriesRequest).Term
		if term <= r.CurrentTerm() && r.State() == raft.Follower {
			fastPath(rpc)
			return
		}
		rpc.RespChan <- t.log.handle(rpc)
	})
}

// pass hands requests to raft, one at a time, until raft has ended.
func (t raftTransport) pass() {
	for {
		select {
		case rpc := <-t.NetworkTransport.Consumer():
			if t.log.refuse(rpc) {
				continue
			}
			voteWithoutLeader(t.log.raft.Load(), rpc.Command)
			response := t.log.handle(rpc)
			t.log.rewind(rpc.Command, response.Response)
			t.log.holdElections()
			rpc.RespChan <- response
		case <-t.log.stopped:
			return
		}
	}
}

// handle returns raft's response to a request.
func (l *Log) handle(rpc raft.RPC) raft.RPCResponse {
	responses := make(chan raft.RPCResponse, 1)
	rpc.RespChan = responses
	for requests := l.requests; ; {
		select {
		case requests <- rpc:
			requests = nil
		case response := <-responses:
			return response
		case <-l.stopped:
			return raft.RPCResponse{Error: raft.ErrRaftShutdown}
		}
	}
}

// refuse responds to a request that must not reach raft, and reports whether it did.
func (l *Log) refuse(rpc raft.RPC) bool {
	err := l.check(rpc.Command)
	if err == nil {
		return false
	}
	if rpc.Reader != nil { // else the snapshot would be read as the next request
		_, _ = io.Copy(io.Discard, rpc.Reader)
	}
	rpc.Respond(nil, err)
	return true
}

var errStarting = errors.New("the server is starting")

// check returns why a request must not reach raft. It takes the request out of its envelope.
func (l *Log) check(request any) error {
	if l.raft.Load() == nil {
		return errStarting
	}
	env, err := unseal(request)
	if err != nil {
		return err
	}
	l.noteCaller(request)
	if err := l.checkRecipient(request, env); err != nil {
		return err
	}
	if err := l.checkBlank(env); err != nil {
		return err
	}
	if err := l.checkCluster(request); err != nil {
		return err
	}
	if err := l.checkHistory(request, env); err != nil {
		return err
	}
	l.noteHeartbeat(request, env)
	return l.checkRefill(request)
}

// noteHeartbeat passes on what the present leader has committed, see markFor.
func (l *Log) noteHeartbeat(request any, e *envelope) {
	req, ok := request.(*raft.AppendEntriesRequest)
	if ok && isHeartbeat(req) && e != nil && e.mark.Index > 0 && req.Term == l.raft.Load().CurrentTerm() && l.opt.OnHeartbeat != nil {
		l.opt.OnHeartbeat(e.mark.Index)
	}
}

// noteCaller reports a sender that may know more about this server's address than this server does.
func (l *Log) noteCaller(request any) {
	from := header(request)
	if l.opt.OnCalled != nil && string(from.ID) != l.opt.ID && (l.disk.blank() || l.disk.neverShared()) {
		l.opt.OnCalled(string(from.Addr))
	}
}

func header(message any) raft.RPCHeader { return message.(raft.WithRPCHeader).GetRPCHeader() }

// AppendEntries sends entries or a heartbeat.
func (t raftTransport) AppendEntries(id raft.ServerID, addr raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	if isHeartbeat(req) {
		late := time.AfterFunc(lateAfter, t.log.heartbeatIsLate)
		err := t.appendPart(id, addr, req, resp)
		if err == nil {
			late.Stop()
		}
		return err
	}
	return t.log.parts(req, func(part *raft.AppendEntriesRequest) (bool, error) {
		err := t.appendPart(id, addr, part, resp)
		accepted := err == nil && resp.Success
		t.log.noteFollower(id, Position{req.Term, req.PrevLogEntry}, accepted)
		return accepted, err
	})
}

func (t raftTransport) appendPart(id raft.ServerID, addr raft.ServerAddress,
	req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	if t.log.unvetted() {
		return errStarting
	}
	round := t.log.rounds.current()
	*resp = raft.AppendEntriesResponse{} // raft uses one for all heartbeats
	err := redialing(func() error { return t.NetworkTransport.AppendEntries(id, addr, seal(t.log, id, req), resp) })
	t.log.noteBlank(id, err)
	if err = checkResponder(id, resp, err); err == nil && resp.Success {
		t.log.rounds.confirm(id, req.Term, round)
	}
	return err
}

// InstallSnapshot sends a snapshot. It waits for a follower that is down, until the request is outdated: after each failure,
// raft would pause for up to 10 s and read the whole snapshot again.
func (t raftTransport) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress,
	req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	at := Position{req.Term, req.LastLogIndex}
	defer func() { t.log.noteFollower(id, at, resp.Success) }()
	// The response to a snapshot does not say who gave it, but that to a heartbeat does.
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: req.RPCHeader, Term: req.Term}
	probe := func() error { return t.AppendEntries(id, addr, heartbeat, new(raft.AppendEntriesResponse)) }
	servers := t.log.configuration()
	for err := probe(); err != nil; err = probe() {
		t.log.noteFollower(id, at, false)
		time.Sleep(baseHeartbeat / 2)
		leads := t.log.Leads() && t.log.raft.Load().CurrentTerm() == req.Term
		member := slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id && s.Address == addr })
		newest := t.log.disk != nil && t.log.disk.snaps.newestIndex() == req.LastLogIndex
		if !leads || !member || !newest || !slices.Equal(servers, t.log.configuration()) {
			return err
		}
	}
	t.log.noteFollower(id, at, true)
	return t.NetworkTransport.InstallSnapshot(id, addr, seal(t.log, id, req), resp, data)
}

// RequestVote asks for a vote.
func (t raftTransport) RequestVote(id raft.ServerID, addr raft.ServerAddress,
	req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	if t.log.disk.lacksEntries() {
		return errRefilling
	}
	err := redialing(func() error { return t.NetworkTransport.RequestVote(id, addr, seal(t.log, id, req), resp) })
	return checkResponder(id, resp, err)
}

// RequestPreVote asks whether a vote would be given.
func (t raftTransport) RequestPreVote(id raft.ServerID, addr raft.ServerAddress,
	req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if t.log.disk.lacksEntries() {
		return errRefilling
	}
	err := redialing(func() error { return t.NetworkTransport.RequestPreVote(id, addr, seal(t.log, id, req), resp) })
	return checkResponder(id, resp, err)
}

// TimeoutNow tells a server to start an election.
func (t raftTransport) TimeoutNow(id raft.ServerID, addr raft.ServerAddress,
	req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	return t.NetworkTransport.TimeoutNow(id, addr, seal(t.log, id, req), resp)
}

// AppendEntriesPipeline opens a pipeline to a follower.
func (t raftTransport) AppendEntriesPipeline(id raft.ServerID, addr raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.NetworkTransport.AppendEntriesPipeline(id, addr)
	if err != nil {
		return nil, err
	}
	return newPipeline(sealedPipeline{p, t.log, id}, id, t.log), nil
}

type sealedPipeline struct {
	raft.AppendPipeline
	log *Log
	to  raft.ServerID
}

// AppendEntries queues entries. Raft takes each response from the pipeline's Consumer, together with its request.
func (p sealedPipeline) AppendEntries(
	req *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse,
) (last raft.AppendFuture, err error) {
	err = p.log.parts(req, func(part *raft.AppendEntriesRequest) (more bool, err error) {
		last, err = p.AppendPipeline.AppendEntries(seal(p.log, p.to, part), new(raft.AppendEntriesResponse))
		return err == nil, err
	})
	p.log.noteFollower(p.to, Position{req.Term, req.PrevLogEntry}, err == nil)
	return last, err
}
