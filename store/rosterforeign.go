package store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"berth/internal/join/hostcert"
)

// A cluster that has restored a backup of this one passes TLS, and its roster supersedes this host's. It may have
// replaced lost servers, or be a trial beside living ones. Only the state of this host's own servers tells which.

const (
	// headerRoster has the ID of the roster that has revoked the caller. Servers of 0.3.0 do not send it.
	headerRoster = "X-Berth-Roster"

	// serversLostAfter separates lost servers from ones that reboot.
	serversLostAfter = 10 * time.Minute
)

// revokedError is hostcert.ErrRevoked with the value of headerRoster.
type revokedError struct{ roster string }

func (revokedError) Error() string { return hostcert.ErrRevoked.Error() }
func (revokedError) Unwrap() error { return hostcert.ErrRevoked }

// foreignOffers is what a host remembers of other clusters' responses.
type foreignOffers struct {
	unopposed atomic.Pointer[time.Time] // the first one since an own server last responded
	logged    sync.Map                  // the last reason to ignore them, by address
}

// vetRoster returns an error if the result of a request for the roster comes from another cluster, to which this host
// must not move. That covers a revocation, since a trial may remove or replace any host.
func (c *cluster) vetRoster(ctx context.Context, t *hostcert.Trust, from rosterFetch, out rosterResponse, err error) error {
	if t == nil {
		return nil
	}
	foreign := out.Roster != nil && out.Roster.ID != t.Roster.ID
	if revoked, ok := errors.AsType[revokedError](err); ok {
		foreign = revoked.roster != t.Roster.ID && (revoked.roster != "" || !slices.Contains(c.rosterServers(), from.addr))
	}
	if !foreign {
		if err == nil && !out.Inactive && slices.Contains(c.upstreamServers(t), from.addr) {
			c.certs.offers.unopposed.Store(nil)
		}
		return nil
	}
	why := c.reasonToStay(ctx, t, from)
	if why == "" || ctx.Err() != nil {
		return ctx.Err()
	}
	if last, _ := c.certs.offers.logged.Swap(from.addr, why); last != why {
		c.log.Warn("ignoring a server that has restored a backup of this cluster", "server", from.addr, "reason", why)
	}
	return errors.New("that server belongs to another cluster")
}

// reasonToStay returns "" if this host's cluster counts as lost.
func (c *cluster) reasonToStay(ctx context.Context, t *hostcert.Trust, from rosterFetch) string {
	if c.cfg.Server && c.inPrimary() {
		return "this host is a server of the original, and moves only with `berth init -join TOKEN -server`"
	}
	unopposed := &c.certs.offers.unopposed
	if addr := c.livingServer(ctx, t); addr != "" {
		unopposed.Store(nil)
		return "the original's server " + addr + " still runs: stop it if the restore is to replace it"
	}
	if from.byHand || slices.Contains(c.rosterServers(), from.addr) {
		return ""
	}
	unopposed.CompareAndSwap(nil, new(time.Now()))
	if since := unopposed.Load(); since != nil && time.Since(*since) >= serversLostAfter {
		return ""
	}
	return fmt.Sprintf("this host waits %v for its own servers: if they are lost, run `berth join ADDRESS` here",
		serversLostAfter)
}

// upstreamServers lists the servers that get a new roster before this host: for a client those of its datacenter, and
// for a server those of the primary one. Servers that waited for their peers would never move.
func (c *cluster) upstreamServers(t *hostcert.Trust) (addrs []string) {
	if !c.cfg.Server {
		return c.rosterServers()
	}
	for _, h := range t.Servers() {
		if h.Datacenter == c.cfg.ACL.Primary && h.WANAddr != "" {
			addrs = append(addrs, h.WANAddr)
		}
	}
	return addrs
}

// livingServer returns an upstream server that responds and still has this host's roster, or "". It needs no leader.
func (c *cluster) livingServer(ctx context.Context, t *hostcert.Trust) string {
	q := rosterRequest{Identity: c.self().Identity, ID: t.Roster.ID, Serial: t.Roster.Serial, NoWait: true}
	addrs := c.upstreamServers(t)
	lives := make([]bool, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() {
			var out rosterResponse
			err := c.callJSON(ctx, http.MethodPost, addr, pathRoster, q, &out, rosterNoWaitTimeout)
			lives[i] = err == nil && !out.Inactive && (out.Roster == nil || out.Roster.ID == q.ID)
		})
	}
	asking.Wait()
	if i := slices.Index(lives, true); i >= 0 {
		return addrs[i]
	}
	return ""
}
