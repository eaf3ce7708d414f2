package store

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"berth/internal/problems"
	"berth/store/member"

	"berth"
)

const (
	pathProblems    = "/internal/store/problems"
	problemsTimeout = time.Second
)

// ClusterFindings lists what is wrong with the cluster as a whole. It waits up to a second for the leader, which
// knows. One that is unreachable or runs 0.1.0 adds nothing to what this agent sees by itself.
func (s *Store) ClusterFindings() []problems.Finding {
	if s.absence != "" || s.lostCredentials() { // Findings has the cause
		return nil
	}
	leader := s.leader()
	if leader == "" {
		return []problems.Finding{{Kind: problems.KindNoLeader, Why: s.whyNoLeader()}}
	}
	if srv, ok := s.role.(*server); ok && leader == s.addr {
		return srv.findingsFor("")
	}
	var lines []string
	_ = s.callJSON(context.Background(), http.MethodGet, leader, pathProblems, nil, &lines, problemsTimeout)
	return problems.Unhealthy(lines)
}

// findingsFor lists the leader's findings that concern every agent, or this node. A server that lags makes no other
// agent unhealthy.
func (s *server) findingsFor(node string) []problems.Finding {
	all := []problems.Finding{
		s.admission.last().problem, s.verifier.problem(), s.versions.problem(), s.verifier.notCompared()[node],
	}
	return slices.DeleteFunc(all, func(f problems.Finding) bool { return f.Kind == "" })
}

// serveProblems sends finished lines, because the client's release may not know their kinds.
func (p here) serveProblems(w http.ResponseWriter, r *http.Request) {
	unhealthy, _ := problems.Health(p.findingsFor(r.Header.Get(headerNode)))
	answerJSON(w, unhealthy)
}

// LeaderFindings lists all that this agent has found as the leader.
func (s *Store) LeaderFindings() []problems.Finding {
	if srv, ok := s.role.(*server); ok {
		return srv.leaderFindings()
	}
	return nil
}

func (s *server) leaderFindings() []problems.Finding {
	list, notCompared := s.findingsFor(""), s.verifier.notCompared()
	if s.certs.stage() == member.CertsConverting && s.inPrimary() {
		list = append(list, problems.Finding{Kind: problems.KindConverting, Why: "the gossip key still opens the server port"})
	}
	for _, node := range slices.Sorted(maps.Keys(notCompared)) {
		list = append(list, notCompared[node])
	}
	return slices.Concat(list, s.unfinishedRemovals(), s.replacedDatacenters(),
		weakerACLs(s.federation(), s.cfg.Datacenter))
}

// withProblems adds what the autopilot library cannot see: it compares the lengths of logs only.
func (s *server) withProblems(h berth.AutopilotHealth) berth.AutopilotHealth {
	notCompared := s.verifier.notCompared()
	h.Problems, _ = problems.Health(s.leaderFindings())
	foreign := s.admission.last().Foreign
	for i := range h.Servers {
		srv := &h.Servers[i]
		srv.Diverged = s.verifier.hasDiverged(srv.ID)
		if !srv.Diverged && !listed(foreign, srv.ID) && notCompared[srv.Name].Kind == "" {
			continue
		}
		if srv.Healthy && srv.Voter {
			h.FailureTolerance = max(0, h.FailureTolerance-1)
		}
		srv.Healthy, h.Healthy = false, false
	}
	h.Healthy = h.Healthy && len(foreign) == 0
	return h
}
