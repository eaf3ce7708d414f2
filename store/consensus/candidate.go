package consensus

import "github.com/hashicorp/raft"

// A candidate has no leader. But raft lets one note a leader without following it: at the start of a snapshot, at any
// request during a handover, and at a heartbeat that races with the timeout. Only a follower's timeout forgets a leader,
// so if that one dies, the candidate would name it and refuse all votes for ever. Raft has no call to forget it.

// leaderOf is raft's LeaderWithID, without the leader of a candidate.
func leaderOf(r *raft.Raft) (raft.ServerAddress, raft.ServerID) {
	if r.State() == raft.Candidate {
		return "", ""
	}
	return r.LeaderWithID()
}

// voteWithoutLeader changes a request so that a candidate's raft does not refuse it for the sake of a leader. Raft uses
// these fields for nothing else, and still compares terms and logs.
func voteWithoutLeader(r *raft.Raft, request any) {
	leader, _ := r.LeaderWithID()
	if leader == "" || r.State() != raft.Candidate {
		return
	}
	switch req := request.(type) {
	case *raft.RequestPreVoteRequest:
		req.Addr = []byte(leader)
	case *raft.RequestVoteRequest:
		req.LeadershipTransfer = true
	}
}
