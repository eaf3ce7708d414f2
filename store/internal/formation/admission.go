package formation

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"berth/internal/backoff"
	"berth/internal/join/clusterid"
	"berth/internal/problems"
	"berth/internal/signal"
	"berth/store/consensus"
	"berth/store/internal/rafthistory"
	"berth/store/member"
)

const (
	admissionRetry = time.Second // while some server is not admitted
	admissionEvery = 10 * time.Second

	// legacySettle is how long a server of 0.1.0 must look admissible: while it starts, it looks
	// empty whatever its log holds.
	legacySettle = time.Second

	// joinSettle is how long the choice of another cluster must hold. Gossip brings members one by
	// one, and the first server with data may be one side of a conflict.
	joinSettle = 900 * time.Millisecond // the next retry comes later
)

// admission is the leader loop that decides which servers in gossip may be in raft.
type admission struct {
	*Formation
	verdict atomic.Pointer[verdict] // nil while this server does not lead
	blank   *signal.Queue[string]   // IDs of followers that have lost their data
}

type verdict struct {
	rafthistory.Plan
	problem problems.Finding
	since   map[string]time.Time // by ID: since when a server has looked admissible
	chosen  time.Time            // since when Join has named this cluster
}

func listed(servers []rafthistory.Server, id string) bool {
	return slices.ContainsFunc(servers, func(s rafthistory.Server) bool { return s.ID == id })
}

func (a *admission) last() *verdict {
	if v := a.verdict.Load(); v != nil {
		return v
	}
	return &verdict{}
}

// Admitted reports whether the leader may add a server to raft, promote it and register it.
func (s *Formation) Admitted(srv member.Server) bool {
	return s.admission.isOwnVoter(srv) || listed(s.admission.last().Admit, srv.ID)
}

// isOwnVoter reports whether a server votes in this cluster and does not announce another one.
func (a *admission) isOwnVoter(srv member.Server) bool {
	return clusterid.Relate(a.raft.ClusterID(), srv.Cluster) == clusterid.Same && a.Votes(srv.ID)
}

// Votes reports whether raft has a voter with an ID.
func (s *Formation) Votes(id string) bool {
	peers, _ := s.raft.Servers()
	return slices.ContainsFunc(peers, func(p consensus.Server) bool { return p.ID == id && p.Voter })
}

func (a *admission) foundBlank(id string) {
	a.blank.Put(id)
	a.cfg.Directory.LANChanged.Fire()
}

// removeBlank takes the vote from servers that have lost their data and kept their ID. They are
// then admitted as any empty server is.
func (a *admission) removeBlank() {
	for _, id := range a.blank.Drain() {
		if !a.Votes(id) {
			continue
		}
		a.log.Warn("a server has lost its data: removing it from raft, to add it again as a non-voter", "id", id)
		if err := a.raft.RemoveServer(id); err != nil { // its next refusal brings it here again
			a.log.Warn("remove a server that has lost its data", "id", id, "err", err)
		}
	}
}

func (a *admission) run(ctx context.Context) {
	defer a.verdict.Store(nil)
	a.blank.Drain() // of an earlier term
	for {
		changed, pause := a.cfg.Directory.LANChanged.Wait(), admissionRetry
		a.removeBlank()
		if named := a.nameCluster(ctx); a.look(ctx) && named {
			pause = admissionEvery
		}
		if backoff.SleepOr(ctx, pause, changed) != nil {
			return
		}
	}
}

// look examines the servers that do not vote here, and acts. It reports whether nothing is left
// to decide.
func (a *admission) look(ctx context.Context) (settled bool) {
	outside := slices.DeleteFunc(a.cfg.Directory.OtherServers(), a.isOwnVoter)
	if len(outside) == 0 {
		a.publish(&verdict{})
		return true
	}
	others := a.histories(ctx, outside)
	view := rafthistory.View{
		Self: a.ownHistory(), Others: others, Silent: len(outside) - len(others),
		Expect: a.cfg.Self.BootstrapExpect, NeverShared: a.raft.NeverShared(),
	}
	if ctx.Err() != nil {
		return false
	}
	v := &verdict{Plan: rafthistory.Decide(view), since: map[string]time.Time{}}
	v.problem = v.Problem(view)
	v.Admit = slices.DeleteFunc(v.Admit, func(srv rafthistory.Server) bool {
		since, seen := a.last().since[srv.ID]
		if !seen {
			since = time.Now()
		}
		v.since[srv.ID] = since
		return srv.Legacy && (time.Since(since) < legacySettle || a.cfg.Versions.CannotReadState(srv.Name))
	})
	v.chosen = time.Now()
	if before := a.last(); v.Join != nil && before.Join != nil && v.Join.Leader == before.Join.Leader {
		v.chosen = before.chosen
	}
	a.publish(v)
	// Added by a leader of 0.1.0, or just before they bootstrapped by themselves.
	for _, p := range view.Self.Peers {
		if !p.Voter && listed(v.Foreign, p.ID) {
			if err := a.raft.RemoveServer(p.ID); err != nil {
				a.log.Warn("remove a server of another cluster from raft", "id", p.ID, "err", err)
			}
		}
	}
	if v.Join != nil && time.Since(v.chosen) >= joinSettle {
		a.abandonHistory(*v.Join)
	}
	return len(v.Admit) == len(outside)
}

func (a *admission) publish(v *verdict) {
	before := a.last()
	a.verdict.Store(v)
	if v.problem.Kind != "" && v.problem != before.problem {
		a.log.Warn(v.problem.String())
	}
	if slices.ContainsFunc(v.Admit, func(s rafthistory.Server) bool { return !listed(before.Admit, s.ID) }) {
		a.cfg.Leader.Reconcile()
	}
}
