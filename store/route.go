package store

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/access"
	"berth/store/command"
)

// router finds a server for what this agent cannot do by itself.
type router struct {
	*cluster
	role    role
	links   links
	held    heldBodies
	limits  atomic.Pointer[limiter]
	stopped <-chan struct{} // closed when this server's part in raft has ended; never on clients

	resolver    *access.Resolver
	apiSettings string // see Store.ReadIndex
}

// errRetry says that an attempt surely changed nothing and may be made again, at another server.
var errRetry = errors.New("try again")

// attempt has a server do something once.
type attempt func(ctx context.Context, to peer) error

// withServer has the leader, or any server, do something. It waits for one, and tries again after errRetry, for up to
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
		if err := try(ctx, to); !errors.Is(err, errRetry) {
			return err
		}
		avoid, err = to.address(), berth.ErrNoLeader
	}
	if !r.held.hold(size) {
		return fmt.Errorf("%w, and %d MiB of requests are waiting already: try again later",
			err, maxHeldBytes>>20)
	}
	defer r.held.release(size)
	deadline := time.NewTimer(r.cfg.HoldTimeout)
	defer deadline.Stop()
	pause := backoff.Backoff{Min: 5 * time.Millisecond, Max: 250 * time.Millisecond}
	for {
		last := signal.Closed(r.stopped)
		leaderChange, memberChange := r.changed.leader.Wait(), r.changed.members.Wait()
		if to, err = r.role.pick(leader, avoid); err == nil {
			if err = try(ctx, to); !errors.Is(err, errRetry) {
				return err
			}
			avoid, err = to.address(), berth.ErrNoLeader
		}
		if last {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-deadline.C:
			return err
		case <-leaderChange:
		case <-memberChange:
		case <-r.stopped:
			avoid = ""
		case <-time.After(pause.Next()):
			avoid = ""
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
