// Package store is an agent's part in the cluster: the replicated catalog on servers, a replica
// of it on clients, and the way of every request to where it runs. DESIGN.md says how.
package store

import (
	"context"
	"errors"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/store/access"
	"berth/store/consensus"
	"berth/store/gossip"
	"berth/store/internal/hosttoken"
	"berth/store/internal/membership"
	"berth/store/internal/reads"
	"berth/store/internal/recoverer"
	"berth/store/state"
)

// Store is an agent's part in the cluster. Create it with New, call Handle and OnChange, and then Run. All other methods may
// be called from any goroutine. Before Run they answer that there is no leader.
type Store struct {
	*router // finds the others, and a server for what this agent cannot do
	*reader
	writes
	control
	role     // server or client
	operator // what an operator does at a server
	eventLog

	unkept    bool // the node ID could not be written yet
	claim     gossip.Claim
	hostToken *hosttoken.Holder
	recovery  *recoverer.Agent
	live      *Live
	api       http.Handler
	changeFns []func([]berth.Change)
	loaded    chan struct{}
	view      atomic.Pointer[View]

	absence    absence
	formerRoot string        // root's last token, during an absence
	returning  chan struct{} // 1 slot: the absence is over
}

// reader gives Store the methods for reads, and no exported field.
type reader = reads.Reader

// New checks the configuration, locks and opens the data directory, and binds the ports. It starts nothing. If you do not
// call Run, call Close.
func New(cfg Config) (*Store, error) {
	s, _, err := open(cfg)
	return s, err
}

// open is New, and also returns the role of a server.
func open(cfg Config) (_ *Store, srv *server, _ error) {
	if err := cfg.complete(); err != nil {
		return nil, nil, err
	}
	dir, err := openOwnDataDir(&cfg)
	if err != nil {
		return nil, nil, err
	}
	_, err = os.Stat(dir.Join(datadir.NodeID.Name))
	newID := err != nil && cfg.NodeID == ""
	id, err := dir.NodeID(cfg.NodeID, cfg.Logger)
	s := &Store{unkept: disk.Full(err), loaded: make(chan struct{}), eventLog: eventLog{logger: cfg.Logger}}
	if s.unkept {
		cfg.Logger.Warn("the data directory cannot be written, going on without it; trying again", "dir", cfg.DataDir, "err", err)
	} else if err != nil {
		dir.Close()
		return nil, nil, err
	}
	s.absence, s.returning = loadAbsence(&cfg), make(chan struct{}, 1)
	p, err := openPorts(&cfg, dir, id, s.onEvent)
	if err != nil {
		dir.Close()
		return nil, nil, err
	}
	s.claim = gossip.Claim{Pool: p.Directory.LAN, Dir: dir.Join(), Join: cfg.Join.LAN, NewID: newID}
	s.router = newRouter(&cfg, dir, p)
	s.live = newLive(s)
	rights := access.New(access.Config{
		State: func() *state.Store { return s.role.state() }, Datacenter: cfg.Datacenter, Mode: func() string { return s.role.firstMode() }, Down: cfg.ACL.Down, Ask: s.findToken,
		Now: s.clock.Now, Implied: func(t *berth.ACLToken) string { return hosttoken.ImpliedRules(s.self, t) },
	})
	s.resolver = rights
	s.OnChange(func(changes []berth.Change) {
		if rights.Commit(changes) {
			s.aclChanged.Fire()
		}
	})
	var tokens *hosttoken.Issuer
	var raft *consensus.Log
	if cfg.Server {
		srv, err = openServer(s.router, s.tellChanges)
		if err != nil {
			p.Close()
			dir.Close()
			return nil, nil, err
		}
		s.role, s.operator, tokens, raft = srv, operations{srv}, srv.hostTokens, srv.raft
		srv.duties.Silent, srv.agree = s.live.isSilent, s.live.hosts.Agree
	} else {
		agent := openClient(s.router, s.tellChanges)
		s.role, s.operator = agent, agent
		close(s.loaded)
		s.directory.OnMembers = func([]berth.Member) {
			if agent.state().Index() == 0 { // then the mode comes from gossip
				rights.Change()
			}
		}
	}
	s.control = control{&s.writes, rights, new(access.Notes)}
	s.router.role, s.writes.router = s.role, s.router
	if s.absence != "" {
		s.stayOut()
	}
	if err := s.openFeatures(tokens, raft); err != nil {
		s.Close()
		return nil, nil, err
	}
	return s, srv, nil
}

// Close frees everything that New has opened, if Run was not called.
func (s *Store) Close() {
	s.ports.Close()
	s.role.close()
	s.dataDir.Close()
}

// Handle sets what runs requests that arrive on the server port. Call it before Run.
func (s *Store) Handle(api http.Handler) { s.api = api }

// OnChange adds a function that is called after each commit with the services and nodes that changed. It runs on the
// goroutine that applies the commit, so it must only copy and signal. Call it before Run.
func (s *Store) OnChange(f func([]berth.Change)) { s.changeFns = append(s.changeFns, f) }

func (s *Store) tellChanges(changes []berth.Change) {
	if len(changes) == 0 {
		return
	}
	for _, f := range s.changeFns {
		f(changes)
	}
}

// Loaded is closed when View has what the data directory holds: on a client at once, on a server
// when Run has replayed the log.
func (s *Store) Loaded() <-chan struct{} { return s.loaded }

// ID is this agent's node ID.
func (s *Store) ID() string { return s.self.ID }

// ClusterID is the ID by which users, join tokens and backups know this cluster; "" while it has none.
func (s *Store) ClusterID() string { return s.directory.Home.Origin() }

// PrimaryDatacenter is that of the configuration, unless a recovery has made another one the primary.
func (s *Store) PrimaryDatacenter() string { return s.self.Primary }

// Addr is the address at which others reach the server port, "" on clients.
func (s *Store) Addr() string { return s.self.Addr }

// Leader is the server port of the leader, "ip:port", or "" while there is none.
func (s *Store) Leader() string {
	if s.absence != "" {
		return ""
	}
	return s.leader()
}

// LeaderChanged returns a channel that is closed when Leader may have changed.
func (s *Store) LeaderChanged() <-chan struct{} { return s.leaderChanged.Wait() }

// Run takes part in the cluster until ctx ends, then stops in order: duties, leadership
// handed over, raft, gossip, the port. It returns when everything has ended. An error means
// that the store could not start or that a part of it failed, or is ErrRejoin.
func (s *Store) Run(ctx context.Context) error {
	if err := s.claim.Check(ctx); err != nil || ctx.Err() != nil {
		s.Close()
		return err
	}
	defer s.dataDir.Close()
	port, portCtx, stopPort := detachedGroup(ctx)
	pools, poolCtx, stopPools := detachedGroup(ctx)
	work, workCtx, stopWork := detachedGroup(ctx)
	endpoints := s.endpoints(s.api)
	port.Go(func() error { return s.rpc.Transport.Serve(portCtx, endpoints) })

	err := s.start()
	if err == nil {
		if s.cfg.Server {
			close(s.loaded)
		}
		pools.Go(func() error { return s.directory.LAN.Run(poolCtx) })
		if s.directory.WAN != nil {
			pools.Go(func() error { return s.directory.WAN.Run(poolCtx) })
		}
		work.Go(func() error { return s.claim.Watch(workCtx) })
		work.Go(func() error { return s.awaitReturn(workCtx) })
		work.Go(func() error { return s.recovery.Run(workCtx) })
		work.Go(func() error { return s.probeLinks(workCtx, s.live.doubtServer) })
		work.Go(func() error { return s.clock.Announce(workCtx, s.announcer.AnnounceSkew) })
		loops := append(append(s.loops(), s.live.loops()...), s.joiner.RunLAN, s.joiner.RunWAN, s.ports.DropGone,
			s.sendCoordinates, s.ports.RetireKeys, s.roster.Follow, s.roster.Apply, s.keepID, s.sendUses)
		for _, loop := range loops {
			work.Go(func() error { return loop(workCtx) })
		}
		select {
		case <-ctx.Done():
		case <-portCtx.Done():
		case <-poolCtx.Done():
		case <-workCtx.Done():
		}
		err = s.stop()
	}
	errs := []error{stopWork(), stopPools(), stopPort()}
	if err != nil { // the files may not have been moved, and another start would end the same way
		errs = slices.DeleteFunc(errs, func(e error) bool { return errors.Is(e, ErrRejoin) })
	}
	return errors.Join(append([]error{err}, errs...)...)
}

// detachedGroup returns a group that does not end with ctx. stop ends it and returns its first error.
func detachedGroup(ctx context.Context) (g *errgroup.Group, gctx context.Context, stop func() error) {
	base, cancel := context.WithCancel(context.WithoutCancel(ctx))
	g, gctx = errgroup.WithContext(base)
	return g, gctx, func() error {
		cancel()
		return g.Wait()
	}
}

// keepID writes the node ID if the disk was full at the start.
func (s *Store) keepID(ctx context.Context) error {
	pause := backoff.Backoff{Min: time.Second, Max: 30 * time.Second}
	for s.unkept && pause.Wait(ctx) == nil {
		s.unkept = s.dataDir.KeepID(s.self.ID) != nil
	}
	return nil
}

// Stats are counters for `berth info`: raft's, gossip's and the store's own.
func (s *Store) Stats() map[string]map[string]string {
	out := map[string]map[string]string{
		"consul": {
			"cluster_id":  s.ClusterID(),
			"leader_addr": s.leader(), "known_servers": strconv.Itoa(len(s.directory.AliveServers())), "known_datacenters": strconv.Itoa(len(s.directory.Datacenters())),
		},
		"serf_lan": s.directory.LAN.Stats(),
		"runtime":  {"goroutines": strconv.Itoa(runtime.NumGoroutine()), "version": runtime.Version(), "arch": runtime.GOARCH, "os": runtime.GOOS, "cpu_count": strconv.Itoa(runtime.NumCPU())},
	}
	if s.directory.WAN != nil {
		out["serf_wan"] = s.directory.WAN.Stats()
	}
	s.stats(out)
	return out
}

// ErrRejoin ends Run on a server that has moved its raft files aside: a lone one without user data
// that has met another cluster, or one whose committed entries the leader has contradicted. Call New
// and Run again, and it joins that cluster. It also ends Run on a host that had left, and is told to join,
// and for a recovery.
var ErrRejoin = membership.ErrRejoin
