// Package missinghosts finds the hosts that the roster lists and gossip lacks, and measures how long they have been
// silent. It also notices when this server takes part in raft but not in gossip. It only reports.
package missinghosts

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/hostcert"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/store/internal/credentials"
	"berth/store/internal/identity"
	"berth/store/internal/membership"
)

const (
	lookEvery = 2 * time.Second

	// lostGrace lets gossip find a host after a start.
	lostGrace = 30 * time.Second
	// stoppedGrace lets a host reboot.
	stoppedGrace = 5 * time.Minute
)

// Config is what a Tracker reads. It changes none of these.
type Config struct {
	Self        *identity.Node
	Directory   *membership.Directory
	Credentials *credentials.Keeper // has the roster
	Raft        Raft
	Roster      Roster
}

// Raft is this server's part in raft.
type Raft interface {
	HasLeader() bool
	// InQuorum reports whether there is a leader, and another voter than this server.
	InQuorum() bool
}

// Roster knows the results of this server's last requests for the roster.
type Roster interface {
	// OtherCluster reports whether the agent at a server port has another cluster's certificate.
	OtherCluster(addr string) bool
}

// Tracker knows which hosts are absent, and since when. Every server keeps one, so that an election closes no problem.
type Tracker struct {
	cfg  Config
	last atomic.Pointer[absences]
}

// absences has the times since which gossip lacks somebody. It never changes.
type absences struct {
	hosts   map[hostcert.PublicKey]time.Time
	servers time.Time // all others, although raft works; zero: it has one

	silent map[string]silence // by lower-case node
}

// New starts nothing.
func New(cfg Config) *Tracker {
	r := &Tracker{cfg: cfg}
	r.last.Store(new(absences))
	return r
}

// Run compares the roster with gossip until ctx ends.
func (r *Tracker) Run(ctx context.Context) error {
	for backoff.Sleep(ctx, lookEvery) == nil {
		before, now := r.last.Load(), &absences{hosts: map[hostcert.PublicKey]time.Time{}}
		for _, h := range r.absent() {
			now.hosts[h.Key] = orNow(before.hosts[h.Key])
		}
		if r.outsideGossip() {
			now.servers = orNow(before.servers)
		}
		now.silent = r.countSilence(before.silent)
		r.last.Store(now)
	}
	return nil
}

func orNow(t time.Time) time.Time {
	if t.IsZero() {
		return time.Now()
	}
	return t
}

func lasts(since time.Time, grace time.Duration) bool {
	return !since.IsZero() && time.Since(since) >= grace
}

func (r *Tracker) member(h hostcert.Host) berth.Member {
	return r.cfg.Directory.Indexed().ByName[strings.ToLower(h.Node)]
}

func (r *Tracker) absent() (hosts []hostcert.Host) {
	for _, h := range r.cfg.Credentials.Roster().Expected(r.cfg.Self.Datacenter) {
		if m := r.member(h); m.Status != berth.MemberAlive && !membership.LeavesForGood(m) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// Expects reports whether the roster says that a node of this datacenter should be there.
func (r *Tracker) Expects(node string) bool {
	roster := r.cfg.Credentials.Roster()
	if roster == nil {
		return false
	}
	h, _ := roster.Named(r.cfg.Self.Datacenter, node)
	return h.IsExpected()
}

// Missing names the roster's hosts that are not back. They are for the leader to report.
func (r *Tracker) Missing() (list []problems.Finding) {
	since := r.last.Load().hosts
	for _, h := range r.absent() {
		why, grace := "it is a member, but not in gossip", lostGrace
		if status := r.member(h).Status; status == berth.MemberLeft || status == berth.MemberLeaving {
			why, grace = "its agent was stopped or has left gossip, and it is still a member", stoppedGrace
		}
		switch {
		case h.Addr != "" && r.cfg.Roster.OtherCluster(h.Addr):
			list = append(list, secondCluster(h))
		case lasts(since[h.Key], grace):
			list = append(list, problems.Finding{Kind: problems.KindHostMissing, Node: h.Node, Why: why, Remedy: remedy(h)})
		}
	}
	for _, h := range r.cfg.Credentials.Roster().FormerIn(r.cfg.Self.Datacenter, false) {
		list = append(list, problems.Finding{
			Kind: problems.KindHostMissing, Node: h.Node, Remedy: remedy(hostcert.Host{Identity: h.Identity}),
			Why: "it belonged to the cluster that `berth recover` has replaced, and has not joined this one",
		})
	}
	return list
}

func joinCommand(h hostcert.Host) string {
	if h.Server {
		return "`berth init -join TOKEN -server`"
	}
	return "`berth init -join TOKEN`"
}

func remedy(h hostcert.Host) string {
	return fmt.Sprintf("Start the host or its agent. If that runs, run `berth join ADDRESS` there, with a server's address. "+
		"If the host is refused, run %s there, with a token from `berth join-token create`. "+
		"Only if you know that it is gone for good, run `berth remove %s` on a server of %s.",
		joinCommand(h), plain.Operand(h.Node), h.Datacenter)
}

func secondCluster(h hostcert.Host) problems.Finding {
	return problems.Finding{
		Kind: problems.KindTwoClusters, Node: h.Node,
		Why: "the server at " + h.Addr + " has another certificate authority, as after `berth init` on a reinstalled host",
		Remedy: fmt.Sprintf("Run %s there, with a token from `berth join-token create` on a server of this cluster. "+
			"If that host is to stay apart, run `berth remove %s` here.", joinCommand(h), plain.Operand(h.Node)),
	}
}

func (r *Tracker) outsideGossip() bool {
	return r.cfg.Raft.InQuorum() && !r.cfg.Directory.Leaving.Load() && !r.cfg.Directory.KnowsOtherServer()
}

// Findings reports a server that is in raft but not in gossip. Clients do not use it, and it cannot tell who has failed.
func (r *Tracker) Findings() []problems.Finding {
	if !lasts(r.last.Load().servers, lostGrace) || !r.outsideGossip() {
		return nil
	}
	return []problems.Finding{{
		Kind: problems.KindOutsideGossip, Why: "this server takes part in raft, but its gossip reaches no other server",
		Remedy: "Open its gossip port (ports.serf_lan, 8301 by default) for TCP and UDP in both directions. " +
			"Without host certificates, also give it the others' encrypt key and retry_join.",
	}}
}
