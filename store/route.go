package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/access"
	"berth/store/command"
	"berth/store/internal/credentials"
	"berth/store/internal/fence"
	"berth/store/internal/identity"
	"berth/store/internal/joiner"
	"berth/store/internal/leaderclock"
	"berth/store/internal/linkprobe"
	"berth/store/internal/membership"
	"berth/store/internal/ports"
	"berth/store/internal/roster"
	"berth/store/internal/rpc"
	"berth/store/internal/storedir"
)

// router finds a server for what this agent cannot do by itself.
type router struct {
	// The features get those of these owners that they need.
	self        *identity.Node
	directory   *membership.Directory
	announcer   *membership.Announcer
	rpc         *rpc.Client
	credentials *credentials.Keeper

	ports          *ports.Ports
	dataDir        storedir.Dir
	clock          *leaderclock.Clock
	leaderChanged  signal.Broadcast
	aclChanged     signal.Broadcast
	cfg            *Config
	log            *slog.Logger
	routes         atomic.Pointer[wanRoutes] // as a server has announced or a client has fetched them
	absent         bool                      // see absence
	role           role
	roster         *roster.Follower
	joiner         *joiner.Joiner
	links          linkprobe.Links
	contactChanged signal.Broadcast // see Live.followContact
	fence          fence.Holder
	held           heldBodies
	limits         atomic.Pointer[limiter]
	stopped        <-chan struct{} // closed when this server's part in raft has ended; never on clients

	resolver    *access.Resolver
	apiSettings string // see Store.ReadIndex
}

// attempt has a server do something once.
type attempt func(ctx context.Context, to peer) error

// withServer has the leader, or any server, do something. It waits for one, and tries again after rpc.ErrRetry, for up to
// Config.HoldTimeout. When this server's raft has ended, the last attempt goes to the server that took over.
func (r *router) withServer(ctx context.Context, leader bool, try attempt) error {
	return r.withServerHolding(ctx, leader, 0, try)
}

// withServerHolding is withServer for a request that keeps a body of this size in memory. It does
// not wait if too many others do.
func (r *router) withServerHolding(ctx context.Context, leader bool, size int, try attempt) error {
	avoid := ""
	to, err := r.role.pick(leader, avoid)
	if err == nil { // the usual case: nothing has to be waited for
		if err := try(ctx, to); !errors.Is(err, rpc.ErrRetry) {
			return err
		}
		avoid, err = to.address(), berth.ErrNoLeader
	}
	if !r.held.hold(size) {
		return fmt.Errorf("%w, and %d MiB of requests are waiting already: try again later",
			err, maxHeldBytes>>20)
	}
	defer r.held.release(size)
	began, deadline := time.Now(), time.NewTimer(r.cfg.HoldTimeout)
	defer deadline.Stop()
	pause := backoff.Backoff{Min: 5 * time.Millisecond, Max: 250 * time.Millisecond}
	for {
		last := signal.Closed(r.stopped)
		leaderChange, memberChange := r.leaderChanged.Wait(), r.directory.LANChanged.Wait()
		if to, err = r.role.pick(leader, avoid); err == nil {
			if err = try(ctx, to); !errors.Is(err, rpc.ErrRetry) {
				return err
			}
			avoid, err = to.address(), berth.ErrNoLeader
		}
		if last || time.Since(began) >= r.cfg.HoldTimeout { // else a change below could win over the deadline again and again
			return err
		}
		// A change shortens the pause to a tenth at most. On a client, failed attempts themselves change the known leader,
		// so waiting requests would otherwise wake each other once per round trip for a whole election.
		wait := pause.Next()
		earliest := time.Now().Add(wait / 10)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-deadline.C:
			return err
		case <-leaderChange:
		case <-memberChange:
		case <-r.stopped:
			avoid = ""
		case <-time.After(wait):
			avoid = ""
		}
		if err := backoff.Sleep(ctx, time.Until(earliest)); err != nil {
			return err
		}
	}
}

// propose has the leader put a command into the log, and returns what applying it gave. The command has been
// applied on the leader when it returns. It is tried again only while nothing can have been written.
func (r *router) propose(ctx context.Context, c command.Command) (command.Result, error) {
	var res command.Result
	err := r.withServer(ctx, true, func(ctx context.Context, to peer) (err error) {
		res, err = to.propose(ctx, c)
		return err
	})
	if err == nil {
		err = res.Err
	}
	return res, err
}

// probeLinks runs the probes that requests ask for, until ctx ends.
func (r *router) probeLinks(ctx context.Context, doubt func(addr string)) error {
	r.links.Run(ctx, func(ctx context.Context, addr string) error {
		_, err := r.rpc.Identify(ctx, addr, rpc.ProbeTimeout)
		if err != nil {
			doubt(addr)
		}
		return err
	})
	return nil
}

// tryDatacenter tries another datacenter's living servers in random order. It works on servers only, which are in the WAN pool.
func (r *router) tryDatacenter(name string, try func(to remote) error) error {
	dc, pinned := r.directory.Federation()[name], r.role.state().Read().Pinned(name)
	if len(dc) == 0 {
		return berth.ErrNoPath
	}
	if found := dc.Replaced(pinned, r.cfg.Datacenter); found.Kind != "" {
		return fmt.Errorf("%w: %s", berth.ErrRemoteUnreachable, found)
	}
	var up []string
	for _, srv := range dc.Usable(pinned) {
		up = append(up, srv.Addr)
	}
	rand.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
	return r.tryEach(up, berth.ErrRemoteUnreachable, func(to remote) error {
		to.pinned = pinned
		return try(to)
	})
}

// tryEach tries one server after the other, as long as surely nothing was done. none is the error when there is no further one.
func (r *router) tryEach(addrs []string, none error, try func(to remote) error) error {
	for _, addr := range addrs {
		switch err := try(remote{router: r, addr: addr}); err { // never wrapped
		case rpc.ErrRetry:
		case errOlder:
			none = err
		default:
			return err
		}
	}
	return none
}

// Datacenters lists the known datacenters: first this one, then the others by distance and name. An agent that reaches no
// server knows only its own.
func (r *router) Datacenters() []string {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second) // the method has no context
	defer cancel()
	if to, err := r.role.pick(false, ""); err == nil {
		if all, err := to.datacenters(ctx); err == nil && len(all) > 0 {
			return all
		}
	}
	return []string{r.cfg.Datacenter}
}
