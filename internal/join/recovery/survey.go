// Package recovery decides what `berth recover` does with what is left of a cluster. docs/decisions/0016-recover.md
// gives the reasons.
package recovery

import (
	"context"
	"slices"
	"strings"
	"time"

	"berth/internal/backoff"
	"berth/internal/join/clusterid"
	"berth/internal/text/plain"
)

// Requests at an agent's admin socket.
const (
	PathSurvey = "/recovery/survey" // GET: a Survey
	PathHosts  = "/recovery/hosts"  // GET: a list of Host
	PathOwn    = "/recovery/own"    // GET: a snapshot archive with only this host's services
	PathWrites = "/recovery/writes" // POST: a Baseline; the response is the Writes that it lacks
	PathStep   = "/recovery/step"   // POST: a Step, after which the agent starts again
)

// State is what a server shows of itself. A later one has more to offer.
type State int

// The states of a server.
const (
	Silent    State = iota
	Empty           // it has none of this cluster's data
	HasData         // and knows no leader
	HasLeader       // it leads, or follows
)

// Server is one of any datacenter.
type Server struct {
	Node, Datacenter string
	Self             bool
	State            State
	Refuses          bool // it has shown a certificate of this cluster, and not taken the caller's

	// Only a server's certificate may ask for these.
	Cluster     string // the whole ID
	Term, Index uint64 // of the last entry in its log
}

func (s Server) relation(other Server) clusterid.Relation {
	return clusterid.Compare(clusterid.History{ID: s.Cluster, Term: s.Term, Index: s.Index},
		clusterid.History{ID: other.Cluster, Term: other.Term, Index: other.Index})
}

// compare orders servers by how recent their data is. Of two sides of a fork, the later recovery counts as more recent.
func (s Server) compare(other Server) int {
	switch relation := s.relation(other); {
	case relation == clusterid.Ahead, clusterid.Supersedes(s.Cluster, other.Cluster):
		return 1
	case relation == clusterid.Behind, clusterid.Supersedes(other.Cluster, s.Cluster):
		return -1
	}
	return 0
}

// Survey is what one host sees of its cluster at one moment.
type Survey struct {
	Node, Datacenter, Primary string

	Certified bool // the cluster has host certificates
	Servers   []Server
	OtherKey  bool // hosts run whose gossip the caller cannot read
}

// Host is one that belongs to the agent's datacenter.
type Host struct {
	Node         string
	Server, Back bool
	Address      string // IP address; "" if the catalog lacks the host
}

func (s Survey) those(wanted func(Server) bool) []Server {
	return slices.DeleteFunc(slices.Clone(s.Servers), func(srv Server) bool { return !wanted(srv) })
}

// in lists the servers of a datacenter that have at least a state.
func (s Survey) in(datacenter string, least State) []Server {
	return s.those(func(srv Server) bool { return srv.Datacenter == datacenter && srv.State >= least })
}

func (s Survey) refusing(datacenter string) []Server {
	return s.those(func(srv Server) bool { return srv.Refuses && srv.Datacenter == datacenter })
}

// Add takes in the servers of another survey. Of two entries for one server, the better one stays.
func (s *Survey) Add(servers []Server) {
	for _, srv := range servers {
		i := slices.IndexFunc(s.Servers, func(known Server) bool {
			return known.Datacenter == srv.Datacenter && strings.EqualFold(known.Node, srv.Node)
		})
		if i < 0 {
			s.Servers = append(s.Servers, srv)
			continue
		}
		known := s.Servers[i]
		if srv.State > known.State || srv.State == known.State && srv.Index > known.Index {
			s.Servers[i] = srv
		}
		s.Servers[i].Refuses = srv.Refuses || known.Refuses
	}
}

// Self returns this host's entry, which is zero on a client.
func (s Survey) Self() Server {
	return append(s.those(func(srv Server) bool { return srv.Self }), Server{})[0]
}

// Unreachable names the other datacenters of which no server has responded with its data.
func (s Survey) Unreachable() []string {
	all := plain.Each(s.Servers, func(srv Server) string { return srv.Datacenter })
	all = slices.DeleteFunc(all, func(dc string) bool { return dc == s.Datacenter || len(s.in(dc, HasData))+len(s.refusing(dc)) > 0 })
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

const (
	// leaderLasts exceeds the time for which a follower still names a leader that has died.
	leaderLasts = 4 * time.Second
	// lossLasts exceeds an election, and the restart of an agent.
	lossLasts = 10 * time.Second

	watchEvery = 500 * time.Millisecond
)

// Watch repeats a survey until it has led to the same decision for long enough to act on it, and returns that.
func Watch(ctx context.Context, look func() (Survey, error), decide func(Survey) (Plan, error)) (Plan, error) {
	var last Step
	for since := time.Now(); ; {
		survey, err := look()
		if err != nil {
			return Plan{}, err
		}
		plan, refusal := decide(survey)
		if plan.Step != last {
			last, since = plan.Step, time.Now()
		}
		if refusal != nil && time.Since(since) >= leaderLasts || time.Since(since) >= lossLasts {
			return plan, refusal
		}
		if err := backoff.Sleep(ctx, watchEvery); err != nil {
			return Plan{}, err
		}
	}
}
