package store

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/consensus"
	"berth/store/fsm"
	"berth/store/internal/aclcompat"
	"berth/store/internal/coordinates"
	"berth/store/internal/fence"
	"berth/store/internal/fork"
	"berth/store/internal/formation"
	"berth/store/internal/hosttoken"
	"berth/store/internal/lag"
	"berth/store/internal/lockdelay"
	"berth/store/internal/missinghosts"
	"berth/store/internal/recoverer"
	"berth/store/internal/roster"
	"berth/store/internal/verify"
	"berth/store/leader"
	"berth/store/reach"
	"berth/store/replica"
	"berth/store/state"
)

// server is the role of an agent that has the log and the whole state.
type server struct {
	*router
	raft   *consensus.Log
	fsm    *fsm.FSM
	feed   *replica.Feed // the change streams of other agents
	duties *leader.Leader
	agents reach.Agents // client agents that wait for requests here
	meter  lag.Meter

	hostTokens   *hosttoken.Issuer
	rosterServer *roster.Server
	missing      *missinghosts.Tracker
	formation    *formation.Formation
	forks        *fork.Watcher
	primaries    *fork.Primaries
	verifier     *verify.Verifier
	versions     *aclcompat.Checker
	checkpoints  verify.Checkpoints
	fences       fence.Gate
	lockDelays   lockdelay.Timers

	started atomic.Bool // raft runs

	handOvers backoff.Backoff // of an absent server; spans terms, since servers that are all out pass leadership around
	born      time.Time
	ready     atomic.Bool                       // leads, and has applied all that was committed before
	caughtUp  atomic.Bool                       // has had, at some time, all that the cluster had committed
	coords    *signal.Queue[coordinates.Update] // positions that agents sent, to be written together
	forget    *signal.Queue[string]             // failed members that gossip must forget
	restoring signal.Mutex                      // held while an operator's snapshot is restored

	onChange func([]berth.Change)
	agree    func(overdue []string) []string // see liveness.Monitor.Agree
}

// unreadable ends the agent, because its log has an entry that this version does not know.
func (s *server) unreadable(err error) {
	s.fatal(fmt.Errorf("the raft log in %s has an entry of a newer version of berth: %w: start that version, "+
		"or move %s away, and this server joins again without data and receives it from the other servers", s.dataDir.Join("raft"), err, s.cfg.DataDir))
}

// fatal ends the agent, because it would do damage if it went on.
func (s *server) fatal(err error) {
	if s.cfg.Fatal == nil {
		panic(err)
	}
	s.cfg.Fatal(err)
}

func (s *server) start() error {
	if err := s.raft.Start(); err != nil {
		return err
	}
	peers, _ := s.raft.Servers()
	if err := s.ports.CheckAlone(len(peers)); err != nil {
		return errors.Join(err, s.raft.Stop())
	}
	s.formation.TagCluster()
	s.started.Store(true)
	if s.raft.Recalled() {
		s.caughtUp.Store(true) // a client starts with its copy in the same way
	}
	return nil
}

func (s *server) loops() []func(context.Context) error {
	return append(s.formation.Loops(),
		s.measureLag, s.noticeCurrent, s.rosterServer.Recertify, s.rosterServer.KeepListed, s.raft.Run, s.feed.Run, s.monitorLeadership, s.watchLeader,
		s.joiner.FloodWAN, s.joiner.FindHosts, s.writeCoordinates, s.forgetFailed, s.versions.Run, s.announceRoutes, s.missing.Run,
		s.forks.Run, s.announceDisk,
	)
}

// stopLimit is the limit for an orderly stop of raft; drainLimit is the limit for requests that have already arrived.
const (
	stopLimit  = 8 * time.Second
	drainLimit = 2 * time.Second
)

// stop sends client agents elsewhere, hands leadership to another server and ends raft, within stopLimit.
func (s *server) stop() error {
	s.agents.Close()
	defer s.rpc.Transport.Drain(drainLimit)
	done := make(chan error, 1)
	go func() { done <- s.raft.Stop() }()
	select {
	case err := <-done:
		if err != nil {
			return err
		}
		return s.formation.Stopped()
	case <-time.After(stopLimit):
		return errors.New("raft did not stop in time")
	}
}

func (s *server) close() { s.raft.Close() }

// onCommit passes a commit on: to the record of raft, to client agents, and by Store.OnChange to DNS. It runs on the goroutine
// that applies the log, so all three only copy and signal.
func (s *server) onCommit(c state.Commit) {
	s.raft.Committed(c.Index)
	if len(c.Delays) > 0 && s.started.Load() { // those in the log of an earlier run began long ago
		s.lockDelays.Begin(s.state().Read(), c.Delays)
	}
	s.feed.Publish(c)
	s.onChange(c.Changes)
}

func (s *server) state() *state.Store { return s.fsm.State() }

func (s *server) readable(consistent bool) error {
	if !consistent {
		return nil
	}
	if !s.leads() {
		return berth.ErrNotLeader
	}
	return s.raft.Verify()
}

func (s *server) leader() string    { return s.raft.Leader() }
func (s *server) knowsLeader() bool { return s.leader() != "" }

// leads tells whether this server is the leader and has caught up with the log, so that it may
// answer reads and take writes.
func (s *server) leads() bool { return s.ready.Load() && s.raft.Leads() }

// leadsSoon tells whether this server leads. When raft calls it the leader already, leadsSoon waits until it has caught up.
func (s *server) leadsSoon(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.HoldTimeout)
	defer cancel()
	for {
		changed := s.leaderChanged.Wait()
		if s.leads() {
			return true
		}
		if s.leader() != s.self.Addr {
			return false
		}
		if !signal.Await(ctx, changed) {
			return false
		}
	}
}

// firstMode is the mode that this server's configuration asks for, while its files are read, in a new cluster, and when all living
// servers want the same. So a new cluster is never open, and one server with another configuration does not close an open one.
func (s *server) firstMode() string {
	want := s.announcer.WantedACLMode()
	if known, _ := s.raft.Servers(); want == berth.ACLOff || len(known) == 0 || leader.Undecided(s.state().Read()) {
		return want
	}
	if agreed, _ := s.duties.AgreedMode(); agreed == want && len(s.versions.Unannounced()) == 0 {
		return want
	}
	return berth.ACLOff
}

func (s *server) holdsACL() []string { return s.versions.HoldsACL() }

func (s *server) lookAgain() { s.duties.LookAgain() }

// minSnapshotInterval is raft's own limit.
const minSnapshotInterval = 5 * time.Millisecond

func (s *server) tune(c RaftConfig) (apply func(), err error) {
	if c.SnapshotInterval < minSnapshotInterval {
		return nil, fmt.Errorf("raft_snapshot_interval: %v is less than %v", c.SnapshotInterval, minSnapshotInterval)
	}
	return func() { s.raft.Tune(c.settings()) }, nil
}

func (s *server) stats(all map[string]map[string]string) {
	all["consul"]["server"], all["consul"]["leader"] = "true", strconv.FormatBool(s.leads())
	if raft := s.raft.Stats(); raft != nil {
		all["raft"] = raft
	}
}

// watchLeader wakes requests that wait for a leader when raft reports another one.
func (s *server) watchLeader(ctx context.Context) error {
	last := ""
	s.raft.WatchLeader(ctx, func() {
		now := s.leader()
		if now == last {
			return
		}
		last = now
		if now != "" && now != s.self.Addr {
			s.log.Info("new leader", "leader", now)
		}
		s.leaderChanged.Fire()
	})
	return nil
}

// monitorLeadership starts the leader's duties when this server becomes the leader. When it is no longer the leader,
// monitorLeadership ends the duties and waits for their end. raft's notify channel keeps the order.
func (s *server) monitorLeadership(ctx context.Context) error {
	stop := func() {}
	defer func() { stop() }()
	for {
		select {
		case <-ctx.Done():
			return nil
		case leads := <-s.raft.Leadership():
			stop()
			stop = func() {}
			if leads {
				stop = signal.Start(ctx, s.lead)
			} else {
				s.log.Info("leadership lost")
			}
		}
	}
}

// lead does the leader's work until ctx ends. First it applies everything that was committed before. Then reads and writes
// may begin, and the duties run.
func (s *server) lead(ctx context.Context) {
	s.log.Info("leadership gained")
	defer func() {
		s.ready.Store(false)
		s.leaderChanged.Fire()
	}()
	if !s.barrier(ctx) || s.declineLeadership(ctx) {
		return
	}
	s.ready.Store(true)
	s.leaderChanged.Fire()
	var loops sync.WaitGroup
	defer loops.Wait()
	for _, loop := range []func(context.Context){
		s.formation.Lead, s.verifier.Run, s.pinDatacenters, s.hostTokens.Run, s.rosterServer.KeepAddresses, s.primaries.Run,
	} {
		loops.Go(func() { loop(ctx) })
	}
	recoverer.FollowPrimary(ctx, s.self, s.credentials.Roster(), stateAdapter{s.router})
	s.duties.Run(ctx)
}

const barrierTimeout = 2 * time.Minute

// barrier waits until this leader has applied all earlier entries. It returns false when this server no longer leads.
func (s *server) barrier(ctx context.Context) bool {
	pause := backoff.Backoff{Min: 50 * time.Millisecond, Max: time.Second}
	for ctx.Err() == nil {
		err := s.raft.Barrier(barrierTimeout)
		if err == nil {
			return ctx.Err() == nil
		}
		if !s.raft.Leads() {
			return false
		}
		s.log.Warn("wait for earlier log entries", "err", err)
		if pause.Wait(ctx) != nil {
			return false
		}
	}
	return false
}

// forgetFailed makes gossip forget dead servers that autopilot removes.
func (s *server) forgetFailed(ctx context.Context) error {
	for signal.Await(ctx, s.forget.Wake()) {
		for _, name := range s.forget.Drain() {
			if err := s.directory.LAN.ForceLeave(name, false); err != nil {
				s.log.Warn("remove dead server", "server", name, "err", err)
			}
		}
	}
	return nil
}
