package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/gossip"
)

// beforeDisaster ends the history of a settled cluster, since a recovery loses writes on purpose.
func beforeDisaster(servers int) func(scene) {
	return func(s scene) {
		voters(servers)(s)
		s.endHistory()
	}
}

// lose takes hosts off until the function is called. Each then returns with its data or, by chance, without any.
func (s scene) lose(hosts []*host) (back func()) {
	s.note("%s are lost", hosts)
	var ups []func()
	for _, h := range hosts {
		ups = append(ups, h.down(powerOff))
	}
	return func() {
		for i, h := range hosts {
			if s.rnd.IntN(2) == 0 {
				s.note("%s returns empty", h)
				h.config().DataDir = testcluster.Of(s.t).NewDir()
			}
			ups[i]()
		}
	}
}

// recoverAt is `berth recover` on a server, until done reports that the step is taken.
func (s scene) recoverAt(h *host, step recovery.Step, done func(recovery.Survey) bool) {
	s.insist("recover at "+h.String(), func() *host { return h }, func(ctx context.Context, server *store.Store) error {
		agent := store.NewRecovery(server)
		look := func() (recovery.Survey, error) { return agent.Survey(ctx) }
		if now, err := look(); err != nil || done(now) {
			return err
		}
		_, err := recovery.Watch(ctx, look, recovery.Decide)
		if err == nil {
			err = agent.Take(ctx, step)
		}
		return errors.Join(err, errors.New("it starts again"))
	})
}

func (s scene) recoverQuorum() {
	servers := s.dc.servers()
	survivor := pick(s.rnd, servers)
	before := survivor.history()
	back := s.lose(except(servers, survivor))
	s.recoverAt(survivor, recovery.Continue, func(now recovery.Survey) bool {
		return clusterid.Supersedes(now.Self().Cluster, before)
	})
	back()
	s.followDoctor(s.dc, survivor)
	s.startLoad(s.dc)
}

// beforeTotalLoss takes the backup that follows each new secret. A lone datacenter sometimes has only an older one.
func beforeTotalLoss(s scene) {
	beforeDisaster(1)(s)
	last, err := store.ReadBackup(s.dc.backup.archive)
	outdated := err != nil || last.Roster == nil || !slices.Equal(last.Roster.GossipKeys, rosterOf(s, s.dc.leader()).GossipKeys)
	if outdated && (err != nil || last.Roster == nil || len(s.datacenters) > 1 || s.rnd.IntN(2) == 0) {
		s.await("converge", s.converged)
		s.saveSnapshot(s.dc)
	}
}

func rosterOf(s scene, h *host) *hostcert.Roster {
	credentials, err := hostcert.Load(h.config().DataDir, nil)
	testutil.NoError(s.t, err)
	return credentials.Roster
}

// recoverBackup loses all servers. Any host that is left, a lost one or a new one takes their place.
func (s scene) recoverBackup() {
	lost, h := s.dc.servers(), pick(s.rnd, s.dc.members)
	if s.rnd.IntN(3) == 0 {
		h = s.newHost(s.dc, true)
	}
	up := h.down(powerOff)
	back := s.lose(except(lost, h))
	for _, removed := range except(s.hosts, append(s.members(), h)...) { // one that was off may not know it
		removed.down(stop)
	}
	s.note("%s recovers from the backup", h)
	s.installBackup(h)
	s.dc.setMembers(append(except(s.dc.members, h), h))
	up()
	s.endFaults()
	s.await("lead", func() error { return holds(h.leads(), h.String()+" does not lead") })
	s.dc.load.ledger.rewind(s.dc.backup)
	s.joinNewerServers(h)
	back()
	s.followDoctor(s.dc, h)
	s.startLoad(s.dc)
}

// joinNewerServers is `berth join -wan` on a recovered server, for each datacenter of whose servers the backup knows none.
func (s scene) joinNewerServers(h *host) {
	b, err := store.ReadBackup(s.dc.backup.archive)
	testutil.NoError(s.t, err)
	isKnown := func(other *host) bool {
		entry, _ := b.Roster.Named(other.config().Datacenter, other.Name)
		return entry.Server
	}
	for _, dc := range s.datacenters {
		if dc == s.dc || slices.ContainsFunc(dc.servers(), isKnown) {
			continue
		}
		s.note("%s joins %s, whose servers are newer than the backup", h, dc.name)
		s.insist("join "+dc.name, func() *host { return h }, func(_ context.Context, server *store.Store) error {
			_, err := server.Join([]string{dc.servers()[0].IP}, true)
			return err
		})
	}
}

// installBackup is `berth recover FILE` on a stopped host.
func (s scene) installBackup(h *host) {
	b, err := store.ReadBackup(s.dc.backup.archive)
	testutil.NoError(s.t, err)
	cfg := h.config()
	own, _ := hostcert.Load(cfg.DataDir, nil) // a new host has none
	if h.server() && s.rnd.IntN(2) == 0 {
		own = nil // its disk is new
	}
	if own != nil {
		b.Learn(own.Roster)
	}
	visiting := *cfg
	visiting.Net.BindAddr = testcluster.Of(s.t).NewAddress() // the host's own is off
	s.await("look for the servers", func() error {
		visitor, err := b.Visitor(h.Name, own)
		testutil.NoError(s.t, err)
		survey, latest, err := store.Visit(s.t.Context(), visiting, visitor, nil)
		testutil.NoError(s.t, err)
		b.Learn(latest)
		_, err = b.Decide(survey)
		return err
	})
	credentials, err := b.Certify(h.Name, own, gossip.NewKey())
	testutil.NoError(s.t, err)
	former := cfg.DataDir
	cfg.DataDir, cfg.Server, cfg.BootstrapExpect, cfg.Join = testcluster.Of(s.t).NewDir(), true, 1, store.JoinConfig{}
	if id, err := os.ReadFile(datadir.NodeID.In(former).Path); err == nil && own != nil {
		testutil.NoError(s.t, os.WriteFile(datadir.NodeID.In(cfg.DataDir).Path, id, 0o600))
	}
	_, err = b.Stage(cfg.DataDir)
	testutil.NoError(s.t, errors.Join(err, credentials.Save(cfg.DataDir)))
}

// beforePromotion gives the schedule a second datacenter.
func beforePromotion(s scene) {
	s.federate()
	s.endFaults()
	s.await("converge", s.converged)
}

// promote makes the other datacenter the primary one, while all servers of the present one are off. Then they return.
func (s scene) promote() {
	former, next := s.datacenters[0], s.datacenters[1]
	var ups []func()
	for _, h := range former.servers() {
		ups = append(ups, h.down(powerOff))
	}
	s.note("%s takes the place of %s", next.name, former.name)
	s.recoverAt(pick(s.rnd, next.servers()), recovery.Promote, func(now recovery.Survey) bool { return now.Primary == next.name })
	slices.Reverse(s.datacenters)
	for _, up := range ups {
		up()
	}
	s.await("tell every host", func() error {
		stale := those(s.members(), func(h *host) bool { return !h.Running() || h.PrimaryDatacenter() != next.name })
		return holds(len(stale) == 0, fmt.Sprint(stale, " have another primary datacenter"))
	})
	s.insist("adopt", former.leader, func(ctx context.Context, server *store.Store) error { return server.ACLAdopt(ctx) })
	for _, dc := range s.datacenters { // as the manual says, since an older backup names the former primary datacenter
		s.saveSnapshot(dc)
	}
}

func holds(ok bool, otherwise string) error {
	if ok {
		return nil
	}
	return errors.New(otherwise)
}

// followDoctor runs the commands that the leader's findings name, until every host of the roster is back.
func (s scene) followDoctor(dc *datacenter, at *host) {
	s.endFaults()
	var joined []*host
	for range len(s.hosts) + 1 {
		var named *host
		var remedy string
		began := time.Now()
		s.await("bring all hosts back", func() error {
			if at = s.leaderOf(at); !at.leads() && len(joined) == 0 {
				return errors.New(at.String() + " does not lead")
			}
			if named, remedy = s.namedHost(dc, at, joined); named == nil && time.Since(began) > returnsWithin {
				named = unknownHost(s, dc, at, joined)
			}
			if named != nil {
				return nil
			}
			apart := those(dc.members, func(h *host) bool { return !h.Running() || h.history() != at.history() })
			if len(apart) > 0 { // lost servers may have elected a leader of their own
				return fmt.Errorf("%v are not in the recovered cluster", apart)
			}
			return errors.Join(dc.allVote(), s.knowsMembers(at), same("the problems", at.Problems(), nil),
				same("the roster", expectedBy(s, at), names(dc.members)))
		})
		switch {
		case named == nil:
			return
		case slices.Contains(dc.members, named):
			s.note("doctor names %s", named)
			s.rejoin(named, at, remedy)
		case strings.Contains(remedy, "`berth remove "+named.Name+"`"):
			s.note("doctor names %s, which was removed after the backup", named)
			s.insist("remove "+named.String(), func() *host { return at }, func(ctx context.Context, server *store.Store) error {
				_, err := store.NewRemover(server).Remove(ctx, "", named.Name)
				return err
			})
		}
		joined = append(joined, named)
	}
	s.t.Fatal("doctor names a host twice")
}

func names(hosts []*host) (all []string) {
	for _, h := range hosts {
		all = append(all, h.Name)
	}
	return all
}

func expectedBy(s scene, at *host) (all []string) {
	for _, h := range rosterOf(s, at).Hosts {
		if h.Datacenter == at.dc.name {
			all = append(all, h.Node)
		}
	}
	return all
}

var leftOut = regexp.MustCompile(`the old data on (.*) stays apart`)

// namedHost returns a host of which a finding speaks, with that finding's text.
func (s scene) namedHost(dc *datacenter, at *host, done []*host) (*host, string) {
	for _, f := range at.LeaderFindings() {
		nodes := []string{f.Node}
		if m := leftOut.FindStringSubmatch(f.String()); m != nil {
			nodes = strings.Split(m[1], ", ")
		}
		for _, h := range except(s.hosts, done...) {
			if h.dc == dc && slices.Contains(nodes, h.Name) && strings.Contains(f.String(), "`berth init -join TOKEN") {
				return h, f.String()
			}
		}
	}
	return nil, ""
}

// returnsWithin is how long a host gets to return by itself.
const returnsWithin = time.Minute

// unknownHost returns a member that has joined after the backup, so that no finding can name it.
func unknownHost(s scene, dc *datacenter, at *host, done []*host) *host {
	unknown := those(except(dc.members, done...), func(h *host) bool { return !slices.Contains(expectedBy(s, at), h.Name) })
	return append(unknown, nil)[0]
}

// rejoin is `berth init -join` as a remedy has it. That moves a server's former data aside.
func (s scene) rejoin(h, at *host, remedy string) {
	up := h.down(stop)
	cfg := h.config()
	if cfg.Server = strings.Contains(remedy, "TOKEN -server") || h.server(); cfg.Server || h.ClusterID() != at.ClusterID() {
		cfg.DataDir = testcluster.Of(s.t).NewDir()
	}
	s.enrollAt(h, at.dc, func() *host { return at })
	if cfg.Server {
		testutil.NoError(s.t, datadir.ClusterID.In(cfg.DataDir).Save(at.history()+"\n"))
	}
	up()
}

// tryOutBackup restores the backup on a spare host, whose address some members have in their retry_join.
func (s scene) tryOutBackup() {
	spare := testcluster.New(s.t, testcluster.Options{Datacenter: s.dc.name, Disk: true})
	cfg := spare.Config(spare.Add(true))
	cfg.NodeName, cfg.BootstrapExpect, cfg.SetUpByInit = pick(s.rnd, []string{"trial", s.victim().Name}), 1, true
	cfg.Logger, cfg.ACL = cfg.Logger.With("trial", true), store.ACLConfig{Mode: berth.ACLDeny, InitialToken: managementToken}
	credentials, err := hostcert.Found(hostcert.Identity{Node: cfg.NodeName, Datacenter: s.dc.name, Server: true}, gossip.NewKey())
	testutil.NoError(s.t, err)
	testutil.NoError(s.t, errors.Join(credentials.Save(cfg.DataDir), os.WriteFile(filepath.Join(cfg.DataDir, enroll.NewClusterFile), nil, 0o600)))
	spare.Start(0)
	trial := spare.Nodes[0]
	s.await("restore the copy", func() error { return trial.SnapshotRestore(s.t.Context(), bytes.NewReader(s.dc.backup.archive)) })
	for range 2 {
		h := pick(s.rnd, s.dc.members)
		h.config().Join.LAN = append(slices.Clone(h.config().Join.LAN), trial.IP)
		s.outage(stop, h)
	}
	s.outage(pick(s.rnd, []func(*testcluster.Cluster, int){kill, stop, powerOff}), s.dc.servers()...)
	s.settle(s.dc)
	for _, h := range s.members() {
		if h.Running() && rosterOf(s, h).ID == credentials.Roster.ID {
			s.t.Fatalf("%s has taken the roster of the copy", h)
		}
	}
	spare.Stop(0)
}

// beforeRollback images a host's disk, and lets the cluster go on. The history then ends with all writes on all servers:
// with an old disk, a server no longer has what it has acknowledged.
func beforeRollback(s scene) {
	voters(3)(s)
	h := s.victim()
	up := h.down(kill)
	s.dc.imaged, s.dc.image = h, testcluster.Of(s.t).CopyDir(h.config().DataDir)
	up()
	s.note("the disk of %s is imaged", h)
	s.sleep(between(s.rnd, time.Second, 10*time.Second))
	switch s.rnd.IntN(3) {
	case 0:
		s.rotateKeys()
	case 1: // a new authority
		voters(4)(s)
		s.remove(pick(s.rnd, except(s.dc.servers(), h)))
	}
	s.endHistory()
}

func (s scene) rollBack() {
	h := s.dc.imaged
	s.note("the disk of %s is rolled back", h)
	up := h.down(powerOff)
	h.config().DataDir = s.dc.image
	up()
	s.settle(s.dc)
	s.startLoad(s.dc)
}
