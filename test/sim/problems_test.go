package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/choice"
	"berth/internal/problems"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// ownName is a service that only this host has, so that a fault of the host empties the name.
func (h *host) ownName() string { return "only-" + h.Name }

func (h *host) definitions(beat int) []berth.ServiceDefinition {
	own := berth.ServiceDefinition{Name: h.ownName(), Port: 80}
	if h.failsCheck {
		own.Check = &berth.CheckDefinition{CheckTarget: berth.CheckTarget{TTL: berth.Duration(time.Hour)}}
	}
	return append(definitions(beat), own)
}

// monitored gives a problems.Monitor what the daemon does. Reports bypass the network, which is whole when they are read.
type monitored struct {
	*store.Store
	at *host
}

func (m monitored) Unheard() []string { return store.LiveOf(m.Store).Unheard() }

func (monitored) HasRoster() bool { return false }

func (m monitored) Accepts(ctx context.Context, node string) bool {
	return store.LiveOf(m.Store).Accepts(ctx, node)
}

func (m monitored) Choices(ctx context.Context) (choice.Rules, map[string]choice.Situation) {
	return m.at.process.Load().dns.Situation(ctx, "", nil).Rules, nil
}

type reports map[string]*problems.Report

func (reports) Dismiss(context.Context, string, string) error { return errors.ErrUnsupported }

func (r reports) Report(_ context.Context, node string) (*problems.Report, error) {
	return r[node], holds(r[node] != nil, "it is down")
}

func (dc *datacenter) problems() ([]problems.Problem, error) { return dc.problemsAt(dc.leader()) }

func (dc *datacenter) problemsAt(leader *host) ([]problems.Problem, error) {
	all := reports{}
	if !leader.leads() {
		return nil, berth.ErrNoLeader
	}
	for _, h := range those(dc.members, (*host).Running) {
		all[h.Name] = new(problems.Report)
		all[h.Name].Add(h.Name, h.Findings())
	}
	monitor := problems.NewMonitor(dc.name, leader.Name, monitored{leader.Store, leader}, all, store.NewQueries(leader.Store))
	result, err := monitor.Current(dc.t.Context())
	return slices.DeleteFunc(result.Problems, failsOnPurpose), err
}

// failsOnPurpose matches the proofs that wireNames has every host fail.
func failsOnPurpose(p problems.Problem) bool { return p.Kind == problems.KindRouteUnproven }

// tellsTheTruth returns nil if each name that DNS leaves empty has a problem, and no problem names a healthy subject.
func (dc *datacenter) tellsTheTruth() error {
	list, err := dc.problems()
	if err != nil {
		return err
	}
	resolves := func(service string) bool { return len(dc.leader().resolve(service+".service.consul")) > 0 }
	var down []string
	for _, p := range list {
		down = append(down, p.Down...)
		runs := func(h *host) bool { return h.Name == p.Node && h.Running() }
		if slices.ContainsFunc(dc.members, runs) || slices.ContainsFunc(p.Down, resolves) || p.Service != "" && resolves(p.Service) {
			return fmt.Errorf("a problem names a healthy subject: %+v", p)
		}
	}
	for _, h := range dc.members {
		switch name := h.ownName(); {
		case resolves(name) != (h.Running() && !h.failsCheck):
			return fmt.Errorf("DNS does not show the state of %s", name)
		case !resolves(name) && !slices.Contains(down, name):
			return fmt.Errorf("%s is empty, and none of these problems says so: %+v", name, list)
		}
	}
	return nil
}

// emptyNames lets the cluster settle with faults that last, since the random ones are over by then.
func (s *schedule) emptyNames(dc *datacenter) {
	sick := dc.members[s.plan.seed%uint64(len(dc.members))]
	setCheck := func(fails bool) {
		sick.failsCheck = fails
		testutil.NoError(s.t, sick.process.Load().agent.Replace(berth.SourceConfig, sick.definitions(s.agreement.beat)))
	}
	setCheck(true)
	up := func() {}
	if clients := except(dc.members, append(dc.servers(), sick)...); len(clients) > 0 {
		up = clients[0].down(powerOff)
	}
	s.await("report the empty names", dc.tellsTheTruth)
	up()
	setCheck(false)
	s.await("close their problems", dc.tellsTheTruth)
}

// checkOneCluster holds during faults too: a server must not take a host that it has long shared a cluster with for a
// stranger, because the remedy for that moves data.
func (s *schedule) checkOneCluster() {
	const linger = 15 * time.Second // of the finding about a host that really was in another cluster
	for _, dc := range s.datacenters {
		running := those(dc.members, (*host).Running)
		for _, h := range those(running, (*host).server) {
			for _, f := range h.Findings() {
				callers := strings.Fields(strings.ReplaceAll(f.Why, ",", ""))
				isOurs := func(other *host) bool {
					return slices.Contains(callers, other.IP) && other.history() == h.history() && time.Since(other.started) > linger
				}
				if f.Kind == problems.KindSecondCluster && slices.ContainsFunc(running, isOurs) {
					s.t.Fatalf("%s: %s reports two clusters: %s", s.now(), h, f)
				}
			}
		}
	}
}

func TestProblems_StalledHandshakesAreNoSecondCluster(t *testing.T) {
	scenario(t, func(s scene, servers []*host, _ *host) {
		for _, peer := range servers[1:] {
			s.after(time.Minute, s.dc.Impair(servers[0].Node, peer.Node, memnet.Stalled))
		}
		s.settle(s.dc)
	})
}
