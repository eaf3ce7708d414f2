package roster

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"

	"berth/internal/join/hostcert"
	"berth/store/internal/rpc"
)

// A cluster of `berth init` that has restored a backup of this one passes TLS, and its roster supersedes this host's. It
// may have replaced lost servers, or be a trial beside living ones. No silence of the own servers tells which, however long.

// vetRoster returns an error if the result of a request for the roster comes from another cluster, to which this host
// must not move. That covers a revocation, since a trial may remove or replace any host.
func (f *Follower) vetRoster(ctx context.Context, t *hostcert.Trust, from rosterFetch, out rosterResponse, err error) error {
	if t == nil {
		return nil
	}
	foreign := out.Roster != nil && out.Roster.ID != t.Roster.ID
	if revoked, ok := errors.AsType[rpc.RevokedError](err); ok {
		foreign = revoked.Roster != t.Roster.ID && (revoked.Roster != "" || !slices.Contains(f.rosterServers(), from.addr))
	}
	if !foreign {
		return nil
	}
	why := f.reasonToStay(ctx, t, from)
	if why == "" || ctx.Err() != nil {
		return ctx.Err()
	}
	if last, _ := f.ignored.Swap(from.addr, why); last != why {
		f.log.Warn("ignoring a server that has restored a backup of this cluster", "server", from.addr, "reason", why)
	}
	return errors.New("that server belongs to another cluster")
}

// reasonToStay returns "" if this host's cluster counts as lost.
func (f *Follower) reasonToStay(ctx context.Context, t *hostcert.Trust, from rosterFetch) string {
	if f.cfg.Self.Server && f.cfg.Self.InPrimary() {
		return "this host is a server of the original, and moves only with `berth init -join TOKEN -server`"
	}
	if addr := f.livingServer(ctx, t); addr != "" {
		return "the original's server " + addr + " still runs: stop it if the restore is to replace it"
	}
	if from.byHand || slices.Contains(f.rosterServers(), from.addr) {
		return ""
	}
	return "it may be a trial: if it replaces this host's servers, run `berth join ADDRESS` here"
}

// upstreamServers lists the servers that get a new roster before this host: for a client those of its datacenter, and
// for a server those of the primary one. Servers that waited for their peers would never move.
func (f *Follower) upstreamServers(t *hostcert.Trust) (addrs []string) {
	if !f.cfg.Self.Server {
		return f.rosterServers()
	}
	for _, h := range t.Servers() {
		if h.Datacenter == f.cfg.Self.Primary && h.WANAddr != "" {
			addrs = append(addrs, h.WANAddr)
		}
	}
	return addrs
}

// livingServer returns an upstream server that responds and still has this host's roster, or "". It needs no leader.
func (f *Follower) livingServer(ctx context.Context, t *hostcert.Trust) string {
	q := rosterRequest{Identity: f.self().Identity, ID: t.Roster.ID, Serial: t.Roster.Serial, NoWait: true}
	addrs := f.upstreamServers(t)
	lives := make([]bool, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() {
			var out rosterResponse
			err := f.cfg.RPC.CallJSON(ctx, http.MethodPost, addr, Path, q, &out, rosterNoWaitTimeout)
			lives[i] = err == nil && !out.Inactive && (out.Roster == nil || out.Roster.ID == q.ID)
		})
	}
	asking.Wait()
	if i := slices.Index(lives, true); i >= 0 {
		return addrs[i]
	}
	return ""
}
