package store

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"time"

	"berth"
)

const (
	pathProblems    = "/internal/store/problems"
	problemsTimeout = time.Second
)

// clusterProblems lists what is wrong with the cluster as a whole. The leader knows; one that is
// unreachable or runs 0.1.0 adds nothing to what this agent sees by itself.
func (s *Store) clusterProblems() (problems []string) {
	leader := s.leader()
	if leader == "" {
		return []string{s.whyNoLeader()}
	}
	if srv, ok := s.role.(*server); ok && leader == s.addr {
		return srv.leaderProblems()
	}
	_ = s.callJSON(context.Background(), http.MethodGet, leader, pathProblems, nil, &problems, problemsTimeout)
	return problems
}

func (s *server) leaderProblems() []string {
	all := []string{s.admission.last().problem, s.verifier.problem(), s.versions.problem()}
	return slices.DeleteFunc(all, func(p string) bool { return p == "" })
}

// serveProblems adds what concerns only the asking server. One that lags makes no other agent unhealthy.
func (p here) serveProblems(w http.ResponseWriter, r *http.Request) {
	problems := p.leaderProblems()
	if own := p.verifier.notCompared()[r.Header.Get(headerNode)]; own != "" {
		problems = append(problems, own)
	}
	answerJSON(w, problems)
}

// withProblems adds what the autopilot library cannot see: it compares the lengths of logs only.
func (s *server) withProblems(h berth.AutopilotHealth) berth.AutopilotHealth {
	notCompared := s.verifier.notCompared()
	h.Problems = slices.Concat(s.leaderProblems(), slices.Sorted(maps.Values(notCompared)), s.replacedDatacenters())
	foreign := s.admission.last().Foreign
	for i := range h.Servers {
		srv := &h.Servers[i]
		srv.Diverged = s.verifier.hasDiverged(srv.ID)
		if !srv.Diverged && !listed(foreign, srv.ID) && notCompared[srv.Name] == "" {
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
