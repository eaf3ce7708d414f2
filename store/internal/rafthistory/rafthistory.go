// Package rafthistory decides what a leader does about servers in gossip that may have another raft
// history: add them, keep them out, or give up its own history and join them.
package rafthistory

import (
	"cmp"
	"slices"

	"berth/internal/join/clusterid"
)

// Server describes a server's raft history. Servers exchange it as JSON.
type Server struct {
	Name, ID, Addr string

	Cluster string // "" on an empty server, and in a cluster from berth 0.1.0
	Empty   bool   // it has no log
	Out     bool   `json:",omitempty"` // it has left, or knows that it was removed
	Leader  string // address; "" while it knows none
	Peers   []Peer // its raft configuration
	Applied uint64 // the index of its state; 0 from releases up to 0.2.0

	Joins   string // the cluster for which an empty server has just given up its history
	Unasked bool   // nobody told it to join anything
	Invites bool   // an operator ran `berth join` on it

	UserData  []string // kinds of data that no agent would register again
	Instances int      // in its catalog
	Durable   bool     // it has a data directory, to which it can move its files
	Legacy    bool     // it runs berth 0.1.0, which tells only Empty, Leader and peers' addresses
}

// Peer is an entry of a raft configuration.
type Peer struct {
	ID, Addr string
	Voter    bool
}

// Disposable reports whether the server can give up its history without a loss.
func (s Server) Disposable() bool { return s.lone() && s.Durable && len(s.UserData) == 0 }

// IsMember reports whether the server is in its own raft configuration, and is not out of its cluster.
func (s Server) IsMember() bool {
	return !s.Out && slices.ContainsFunc(s.Peers, func(p Peer) bool { return p.ID == s.ID })
}

func (s Server) lone() bool { return len(s.Peers) == 1 && s.Peers[0].ID == s.ID }

// established reports whether the server surely keeps its history, whoever else appears.
func (s Server) established() bool {
	if s.Legacy {
		return s.Leader != s.Addr // it follows another server
	}
	return len(s.UserData) > 0 ||
		slices.ContainsFunc(s.Peers, func(p Peer) bool { return p.Voter && p.ID != s.ID })
}

// hasVoter matches by ID or, where p has none, by address.
func (s Server) hasVoter(p Peer) bool {
	return slices.ContainsFunc(s.Peers, func(own Peer) bool {
		return own.Voter && (own.ID == p.ID || p.ID == "" && own.Addr == p.Addr)
	})
}

// misses reports whether s has a voter at the address of other, which has therefore lost its data.
func (s Server) misses(other Server) bool { return s.hasVoter(Peer{Addr: other.Addr}) }

// related reports whether other, which has a log, got it from the cluster that s leads.
func (s Server) related(other Server) bool {
	identified := s.Cluster != "" && other.Cluster != ""
	member := slices.ContainsFunc(s.Peers, func(p Peer) bool { return p.ID == other.ID })
	switch {
	case clusterid.Relate(s.Cluster, other.Cluster) != clusterid.Same:
		return false
	case identified && member, other.Leader == s.Addr:
		return true
	case !member && other.Applied > s.Applied: // the leader runs from an old copy of its files
		return false
	case other.Leader != "": // with the same ID, another leader means a fork by the peers.json of 0.2.0
		return s.hasVoter(Peer{Addr: other.Leader})
	case identified, member:
		return true
	}
	return slices.ContainsFunc(other.Peers, func(p Peer) bool { return p.Voter && s.hasVoter(p) })
}

// View is what a leader knows about the living servers of its datacenter.
type View struct {
	Self        Server
	Others      []Server // those that were asked and responded
	Silent      int      // those that did not respond
	Expect      int      // its bootstrap_expect
	NeverShared bool     // its log never had another voter
}

// Plan is what the leader does.
type Plan struct {
	Admit   []Server // may be in raft
	Foreign []Server // have another history
	Held    []Server // are empty, and wait until it is clear which history stays
	Join    *Server  // if set, the leader gives up its history for this server's
}

// Decide makes the plan. Leaders that see the same servers agree on the history that stays.
func Decide(v View) Plan {
	var plan Plan
	var empty []Server
	for _, other := range v.Others {
		switch {
		case other.Empty && other.Joins != "":
			if other.Joins == v.Self.Cluster {
				plan.Admit = append(plan.Admit, other)
			}
		case other.Empty:
			empty = append(empty, other)
		case v.Self.related(other):
			plan.Admit = append(plan.Admit, other)
		default:
			plan.Foreign = append(plan.Foreign, other)
		}
	}
	// The server with the data may be the last to start. A cluster that formed without it could
	// no longer give way, so lone servers without data wait for all of bootstrap_expect.
	complete := v.Silent == 0 && 1+len(v.Others) >= v.Expect
	contested := v.Self.lone() && len(plan.Foreign) > 0
	if contested || v.Self.Disposable() && v.NeverShared && !complete {
		plan.Held = empty
	} else {
		plan.Admit = append(plan.Admit, empty...)
	}
	// Gossip pools also meet by accident, through a client that was moved.
	wanted := !v.Self.Unasked || slices.ContainsFunc(plan.Foreign, func(s Server) bool { return s.Invites || s.misses(v.Self) })
	recovered := slices.ContainsFunc(plan.Foreign, func(s Server) bool { return clusterid.Supersedes(v.Self.Cluster, s.Cluster) })
	mayHaveDeleted := slices.ContainsFunc(plan.Foreign, func(s Server) bool { // what the other side of a fork still has
		return len(s.UserData) > 0 && clusterid.Parted(v.Self.Cluster, s.Cluster).Index > 0
	})
	if wanted && !recovered && !mayHaveDeleted && v.Self.Disposable() && len(plan.Admit) == 0 && v.Silent == 0 {
		plan.Join = successor(v, plan.Foreign, complete)
	}
	return plan
}

// successor returns the server that a disposable one joins; nil if it stays or has to wait.
func successor(v View, foreign []Server, complete bool) *Server {
	keepers := slices.DeleteFunc(slices.Clone(foreign), Server.Disposable)
	if len(keepers) == 0 {
		all := append([]Server{v.Self}, foreign...)
		if slices.ContainsFunc(all, func(s Server) bool { return s.Unasked }) {
			all = slices.DeleteFunc(all, func(s Server) bool { return !s.Unasked })
		}
		// The largest catalog stays, so that the fewest names have to be registered again.
		best := slices.MinFunc(all, func(a, b Server) int {
			return cmp.Or(cmp.Compare(b.Instances, a.Instances), cmp.Compare(a.ID, b.ID))
		})
		if best.ID == v.Self.ID || !complete {
			return nil
		}
		return &best
	}
	for _, k := range keepers {
		if k.Leader == "" || k.Leader != keepers[0].Leader {
			return nil // not one working cluster: an operator chooses
		}
		if k.Legacy && k.Leader == k.Addr && v.Expect == 1 {
			return nil // that leader never adds a server with bootstrap_expect 1
		}
	}
	if (!complete || keepers[0].Legacy) && !slices.ContainsFunc(keepers, Server.established) {
		return nil
	}
	return &keepers[0]
}
