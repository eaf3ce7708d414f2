package store

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"berth/internal/problems"
	"berth/store/internal/decommission"
	"berth/store/internal/lag"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/member"

	"berth"
)

const (
	pathProblems    = "/internal/store/problems"
	problemsTimeout = time.Second

	pathReport    = "/internal/store/report"
	reportTimeout = 5 * time.Second
	maxReport     = 8 << 20 // a larger one is polled
)

// ClusterFindings lists what is wrong with the cluster as a whole. It waits up to a second for the leader, which
// knows. One that is unreachable or runs 0.1.0 adds nothing to what this agent sees by itself.
func (s *Store) ClusterFindings() []problems.Finding {
	if s.absence != "" || s.credentials.Lost() { // Findings has the cause
		return nil
	}
	leader := s.leader()
	if leader == "" {
		return append(s.forkFindings(), problems.Finding{Kind: problems.KindNoLeader, Why: s.whyNoLeader()})
	}
	if leader == s.self.Addr {
		return s.findingsFor("")
	}
	var lines []string
	_ = s.rpc.CallJSON(context.Background(), http.MethodGet, leader, pathProblems, nil, &lines, problemsTimeout)
	return problems.Unhealthy(lines)
}

// Voters asks the servers, and returns the IDs in the newest log: one that lost its vote while it was off does not know that.
func (s *Store) Voters(ctx context.Context) []string {
	down, _ := s.live.Hosts()
	addrs := s.directory.AliveServers()
	for _, srv := range s.directory.Indexed().Servers {
		if slices.Contains(down.Failed, srv.Name) { // gossip reaches it by way of others, but a request would only time out
			addrs = slices.DeleteFunc(addrs, func(addr string) bool { return addr == srv.Addr })
		}
	}
	var newest lag.Status
	for _, status := range lag.NewSurveyor(s.rpc).Survey(ctx, nil, addrs...) {
		if cmp.Or(cmp.Compare(status.LastTerm, newest.LastTerm), cmp.Compare(status.LastIndex, newest.LastIndex)) > 0 {
			newest = status
		}
	}
	return newest.Voters
}

func (s *server) forkFindings() []problems.Finding {
	if found := s.forks.Problem(); found.Kind != "" {
		return []problems.Finding{found}
	}
	return nil
}

func (c *client) forkFindings() []problems.Finding { return nil }

// findingsFor lists the leader's findings that concern every agent, or this node. A server that lags makes no other
// agent unhealthy.
func (s *server) findingsFor(node string) []problems.Finding {
	all := []problems.Finding{
		s.forks.Problem(), s.formation.Problem(), s.verifier.Problem(), s.versions.Problem(), s.verifier.NotCompared()[node],
	}
	return slices.DeleteFunc(all, func(f problems.Finding) bool { return f.Kind == "" })
}

// serveProblems sends finished lines, because the client's release may not know their kinds.
func (p localPeer) serveProblems(w http.ResponseWriter, r *http.Request) {
	unhealthy, _ := problems.Health(p.findingsFor(r.Header.Get(rpc.HeaderNode)))
	rpc.WriteJSON(w, unhealthy)
}

// ReportPusher returns a pusher that reaches the leader of s. Its requests count against no rate limit.
func ReportPusher(s *Store, report func() *problems.Report, changed func() <-chan struct{}) *problems.Pusher {
	path := pathReport + "?node=" + url.QueryEscape(s.cfg.NodeName)
	return &problems.Pusher{
		Report: report, Changed: changed,
		Leader: func() string {
			if leader := s.Leader(); leader != s.self.Addr {
				return leader
			}
			return ""
		},
		Send: func(ctx context.Context, leader string, p problems.Push) (receipt problems.Receipt, err error) {
			err = s.rpc.CallJSON(ctx, http.MethodPost, leader, path, p, &receipt, reportTimeout)
			return receipt, err
		},
	}
}

// Accepts reports whether a member's gossip port accepts a connection now.
func (l *Live) Accepts(ctx context.Context, node string) bool {
	m, known := l.store.directory.Indexed().ByName[strings.ToLower(node)]
	return known && l.store.directory.Accepts(ctx, membership.GossipAddr(m))
}

// serveReport passes a push on under the name in the client's certificate. problems.PushPath itself is closed to
// clients, who could otherwise have it forwarded to another datacenter.
func serveReport(w http.ResponseWriter, r *http.Request, api http.Handler) {
	node := cmp.Or(r.Header.Get(headerCertified), r.URL.Query().Get("node"))
	r = r.Clone(r.Context())
	r.URL = &url.URL{Path: problems.PushPath, RawQuery: "node=" + url.QueryEscape(node)}
	r.Body = http.MaxBytesReader(w, r.Body, maxReport)
	api.ServeHTTP(w, r)
}

// LeaderFindings lists all that this agent has found as the leader. Without any leader, a server still knows of a fork.
func (s *server) LeaderFindings() []problems.Finding {
	list, notCompared := s.findingsFor(""), s.verifier.NotCompared()
	if s.credentials.Stage() == member.CertsConverting && s.self.InPrimary() {
		list = append(list, problems.Finding{Kind: problems.KindConverting, Why: "the gossip key still opens the server port"})
	}
	for _, node := range slices.Sorted(maps.Keys(notCompared)) {
		list = append(list, notCompared[node])
	}
	return slices.Concat(list, s.primaries.Findings(), s.missing.Missing(), decommission.Unfinished(s.self, s.credentials),
		s.replacedDatacenters(), weakerACLs(s.directory.Federation(), s.cfg.Datacenter))
}

// withProblems adds what the autopilot library cannot see: it compares the lengths of logs only.
func (s *server) withProblems(h berth.AutopilotHealth) berth.AutopilotHealth {
	notCompared := s.verifier.NotCompared()
	h.Problems, _ = problems.Health(s.LeaderFindings())
	foreign, names := s.formation.Foreign(), s.serverNames()
	for i := range h.Servers {
		srv := &h.Servers[i]
		srv.Name = names[srv.ID] // autopilot remembers a name that may have passed to another host
		srv.Diverged = s.verifier.HasDiverged(srv.ID)
		if !srv.Diverged && !slices.Contains(foreign, srv.ID) && notCompared[srv.Name].Kind == "" {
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
