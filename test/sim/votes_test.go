package sim

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/problems"
	"berth/internal/testkit/testcluster"
	"berth/internal/text/plain"
	"berth/store"
)

// voteChanges end a server's vote while another server is dead or cut off.
var voteChanges = []operation{
	{"a server leaves beside an absent one", voters(3), func(s scene) { s.retireBesideAbsent(s.tryLeave) }},
	{"a server is removed beside an absent one", voters(3), func(s scene) { s.retireBesideAbsent(s.tryRemove) }},
	{"a server is installed again beside an absent one", voters(3), func(s scene) { s.reinstall(s.rnd.IntN(2) == 0) }},
}

// twoServers picks the leader as either one half of the time.
func (s scene) twoServers() (h, other *host) {
	h = pick(s.rnd, append(s.dc.servers(), s.dc.leader()))
	return h, pick(s.rnd, except(append(s.dc.servers(), s.dc.leader()), h))
}

// retireBesideAbsent tries a command once. Whatever its result, the hosts that remain must work without the absent one,
// which might be dead for good.
func (s scene) retireBesideAbsent(command func(h, absent *host) error) {
	h, absent := s.twoServers()
	remaining := except(s.dc.servers(), absent)
	back := pick(s.rnd, absences)(s, absent)
	s.sleep(s.duration())
	err := command(h, absent)
	s.note("%s is to go: %v", h, err)
	if err == nil {
		s.dc.setMembers(except(s.dc.members, h))
		h.down(stop)
		remaining = except(remaining, h)
	}
	s.endFaults()
	s.await(fmt.Sprint("write with ", remaining), func() error { return s.commits(remaining) })
	if err == nil || !h.process.Load().dismissed.Load() { // else it is out, and only the next removal ends its vote
		s.await("tell the failure tolerance", func() error { return s.dc.tellsTolerance(remaining) })
	}
	back()
	s.remove(h)
	h.down(stop)
}

func (s scene) tryRemove(h, absent *host) error {
	name := h.Name
	return s.attempt("remove "+h.String(), pick(s.rnd, except(s.dc.servers(), h, absent)), func(ctx context.Context, server *store.Store) error {
		_, err := store.NewRemover(server).Remove(ctx, "", name)
		return err
	})
}

// tryLeave is `berth leave`. If that ends the agent and fails, the agent is started again, as the error advises.
func (s scene) tryLeave(h, _ *host) error {
	p := h.process.Load()
	err := s.attempt("leave", h, func(ctx context.Context, server *store.Store) error {
		if err := store.CheckLeave(ctx, server); err != nil {
			return err
		}
		p.dismissed.Store(true)
		marked := store.MarkLeft(server)
		p.stopAgent()
		ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
		defer cancel()
		return errors.Join(marked, server.Leave(ctx))
	})
	if err != nil && p.dismissed.Load() {
		s.dc.setMembers(except(s.dc.members, h))
		h.down(stop)()
	}
	return err
}

// reinstall gives a server an empty disk, and often another address. The other server goes as soon as the join can spare it.
func (s scene) reinstall(asServer bool) {
	h, other := s.twoServers()
	up := h.down(powerOff)
	s.note("%s is installed again, as a server: %v", h, asServer)
	away := pick(s.rnd, absences)
	var back func()
	if len(s.dc.servers()) >= 5 {
		back = away(s, other)
	}
	if s.rnd.IntN(2) == 0 {
		s.dc.MoveTo(h.index, testcluster.Of(s.t).NewAddress())
	}
	h.config().DataDir, h.config().Server = testcluster.Of(s.t).NewDir(), asServer
	s.enrollAt(h, s.dc, func() *host { return pick(s.rnd, except(s.dc.servers(), h)) })
	if back == nil {
		s.sleep(pick(s.rnd, []time.Duration{0, s.duration()}))
		back = away(s, other)
	}
	up()
	s.sleep(s.duration())
	back()
	s.settle(s.dc)
	s.await("converge", s.converged)
}

// commits returns nil if one of the servers leads, and takes a write.
func (s *schedule) commits(servers []*host) error {
	leaders := those(servers, (*host).leads)
	if len(leaders) == 0 {
		return berth.ErrNoLeader
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
	defer cancel()
	_, err := leaders[0].call(ctx, http.MethodPut, "/v1/kv/elected", s.now())
	return err
}

// tellsTolerance returns nil if status and doctor know how many of the working servers may fail.
func (dc *datacenter) tellsTolerance(working []*host) error {
	leader := append(those(working, (*host).leads), nil)[0]
	if leader == nil {
		return berth.ErrNoLeader
	}
	peers, _, err := leader.RaftConfiguration(dc.t.Context())
	voters := slices.DeleteFunc(peers, func(p berth.Server) bool { return !p.Voter })
	voting := those(working, func(h *host) bool {
		return slices.ContainsFunc(voters, func(p berth.Server) bool { return p.ID == h.ID() })
	})
	real := len(voting) - (len(voters)/2 + 1)
	health, healthErr := leader.AutopilotHealth()
	list, listErr := dc.problemsAt(leader)
	warns := slices.ContainsFunc(list, func(p problems.Problem) bool { return strings.Contains(p.What+p.Why, "no failure tolerance") })
	return errors.Join(err, healthErr, listErr,
		holds(health.FailureTolerance == real, fmt.Sprintf("the tolerance is %d, and not %d", real, health.FailureTolerance)),
		holds(warns == (real == 0 && len(voters) > 1), fmt.Sprintf("the tolerance is %d, and the problems are %+v", real, list)))
}

// listsServers returns nil if the service consul has exactly the servers.
func listsServers(h *host) error {
	// A restore brings removed hosts back into the catalog, as critical for ten minutes.
	passing := slices.DeleteFunc(slices.Clone(h.View().Service(berth.ConsulServiceName)), func(e *berth.HealthEntry) bool {
		return e.Status() == berth.StatusCritical
	})
	return same("the service consul", plain.Each(passing, func(e *berth.HealthEntry) string { return e.Node.Name }), names(h.dc.servers()))
}

func TestLeave_BesideAnAbsentServer(t *testing.T) {
	scenario(t, func(s scene, _ []*host, _ *host) { s.retireBesideAbsent(s.tryLeave) })
}

func TestReinstall_InEitherRole(t *testing.T) {
	for name, asServer := range map[string]bool{"client": false, "server": true} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(s scene, _ []*host, _ *host) { s.reinstall(asServer) })
		})
	}
}

// The backup's roster has never listed the former server, while the other datacenter's gossip still has it.
func TestReinstall_BeforeAnOlderBackupIsRecovered(t *testing.T) {
	prepare := func(s scene) {
		s.await("back up the roster", func() error {
			s.saveSnapshot(s.dc)
			b, err := store.ReadBackup(s.dc.backup.archive)
			return holds(err == nil && b.Roster != nil, "the first server has yet to store it")
		})
		older := s.dc.backup
		s.federate()
		voters(3)(s)
		s.reinstall(false)
		s.endHistory()
		s.dc.backup = older
	}
	simulate(t, plan{steps: []step{{operation: operation{t.Name(), prepare, scene.recoverBackup}, pause: time.Second}}})
}

// The backup's roster has the former server under the client's name. Only a listed host outlasts a new authority.
func TestReinstall_AfterTheBackupThatIsRecovered(t *testing.T) {
	prepare := func(s scene) {
		voters(3)(s)
		s.await("converge", s.converged)
		s.saveSnapshot(s.dc)
		s.reinstall(false)
		s.endHistory()
	}
	removeServer := func(s scene) { s.remove(s.dc.leader()) }
	simulate(t, plan{steps: []step{
		{operation: operation{t.Name(), prepare, scene.recoverBackup}, pause: time.Second},
		{operation: operation{"a server is removed", voters(3), removeServer}, pause: time.Second},
	}})
}

func TestGiveWay_TheWANListsADeadServerThatWasAClient(t *testing.T) {
	scenario(t, func(s scene, servers []*host, client *host) {
		up := client.down(powerOff)
		client.config().DataDir, client.config().Server = testcluster.Of(s.t).NewDir(), true
		s.enrollAt(client, s.dc, s.dc.leader)
		up()
		s.await("converge", s.converged)
		up = client.down(powerOff)
		s.await("list the dead server", func() error {
			isDead := func(m berth.Member) bool { return m.Name == client.String() && m.Status == berth.MemberFailed }
			return holds(slices.ContainsFunc(servers[0].Members(true), isDead), client.String()+" is not listed as failed")
		})
		up()
	})
}
