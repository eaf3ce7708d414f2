package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/hostcert"
	"berth/internal/text/plain"
	"berth/store"
)

// converged returns nil if nothing shows that there ever was a fault.
func (s *schedule) converged() error {
	for _, dc := range s.datacenters {
		if err := errors.Join(dc.allVote(), dc.tellsTolerance(dc.servers())); err != nil {
			return err
		}
	}
	for _, check := range []func(*host) error{s.knowsMembers, listsInstances, listsServers, equalsLeader, resolvesNames, isHealthy, s.isFederated} {
		for _, h := range s.members() {
			if err := check(h); err != nil {
				return fmt.Errorf("%s: %w", h, err)
			}
		}
	}
	return nil
}

// allVote returns nil if raft has exactly the datacenter's servers, and each is a voter that has the leader's log.
func (dc *datacenter) allVote() error {
	leader := dc.leader()
	if !leader.leads() {
		return fmt.Errorf("%s has no leader", dc.name)
	}
	applied := leader.View().Index()
	peers, _, err := leader.RaftConfiguration(context.Background())
	have := plain.Each(peers, func(p berth.Server) string {
		return fmt.Sprint(p.ID, " at ", p.Address, " votes: ", p.Voter, ", current: ", p.LastIndex >= applied)
	})
	want := plain.Each(dc.servers(), func(h *host) string { return h.ID() + " at " + h.Addr() + " votes: true, current: true" })
	for _, h := range those(dc.servers(), (*host).Running) { // the leader lists a promotion before any other server has it
		voteless := func(p berth.Server) bool { return !p.Voter }
		err = errors.Join(err, holds(!slices.ContainsFunc(store.RaftServers(h.Store), voteless), h.String()+" lacks a promotion"))
	}
	return errors.Join(err, same("raft at "+leader.String(), have, want))
}

// same compares two sets.
func same(what string, have, want []string) error {
	slices.Sort(have)
	slices.Sort(want)
	if slices.Equal(have, want) {
		return nil
	}
	return fmt.Errorf("%s has\n\t%s\ninstead of\n\t%s", what, strings.Join(have, "\n\t"), strings.Join(want, "\n\t"))
}

func (s *schedule) knowsMembers(h *host) error {
	listed := func(wan bool) []string {
		members := slices.DeleteFunc(h.Members(wan), func(m berth.Member) bool {
			_, restored := h.View().Node(m.Name) // see listsInstances
			return m.Status == berth.MemberLeft || m.Status == berth.MemberFailed && restored
		})
		return plain.Each(members, func(m berth.Member) string { return fmt.Sprintf("%s %s %v", m.Name, m.Addr, m.Status) })
	}
	lan := plain.Each(h.dc.members, func(m *host) string { return m.Name + " " + m.IP + " alive" })
	if err := same("LAN gossip", listed(false), lan); err != nil || !h.server() {
		return err
	}
	wan := plain.Each(those(s.members(), (*host).server), func(m *host) string { return m.String() + " " + m.IP + " alive" })
	return same("WAN gossip", listed(true), wan)
}

func listsInstances(h *host) error {
	// A restore brings removed hosts back into the catalog, as critical for ten minutes.
	critical := func(e *berth.HealthEntry) bool { return e.Status() == berth.StatusCritical }
	have := plain.Each(slices.DeleteFunc(slices.Clone(h.View().Service("web")), critical), func(e *berth.HealthEntry) string {
		return e.Node.Name + " " + e.Node.Address + " " + e.Status()
	})
	return same("the catalog", have, plain.Each(h.dc.members, func(m *host) string { return m.Name + " " + m.IP + " passing" }))
}

func equalsLeader(h *host) error {
	leader := h.dc.leader()
	if h.server() {
		return same("the state", []string{fmt.Sprintln(h.StateHash())}, []string{fmt.Sprintln(leader.StateHash())})
	}
	return same("the replica", instances(h), instances(leader))
}

// instances has all services with their nodes and checks.
func instances(h *host) (all []string) {
	view := h.View()
	for name := range view.ServiceTags() {
		text, err := json.Marshal(view.Service(name))
		all = append(all, fmt.Sprint(string(text), err))
	}
	return all
}

func isHealthy(h *host) error {
	// Files that were set aside would mean that two leaders have committed different entries.
	aside, err := filepath.Glob(filepath.Join(h.config().DataDir, "raft", "diverged-*"))
	return errors.Join(err, same("the list of problems", append(h.Problems(), aside...), nil))
}

// isFederated returns nil if the host has the present keys, and reaches every datacenter.
func (s *schedule) isFederated(h *host) error {
	own, err := hostcert.Load(h.config().DataDir, nil)
	if err != nil {
		return err
	}
	primary, err := hostcert.Load(s.datacenters[0].leader().config().DataDir, nil)
	if err != nil {
		return err
	}
	for _, dc := range s.datacenters {
		if _, err := h.call(s.t.Context(), http.MethodGet, "/v1/catalog/nodes?consistent&dc="+dc.name, ""); err != nil {
			return fmt.Errorf("read in %s: %w", dc.name, err)
		}
	}
	return same("the keyring", own.Roster.GossipKeys, primary.Roster.GossipKeys)
}
