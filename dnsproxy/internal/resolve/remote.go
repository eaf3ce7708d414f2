package resolve

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/dnsproxy/internal/failoverdc"
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"
	"berth/internal/backoff"
	"berth/internal/host/hostclock"
	"berth/internal/signal"

	"github.com/miekg/dns"
)

// Times and limits of asking other datacenters.
const (
	remoteWait   = failoverdc.Timeout // one request
	remoteFresh  = 5 * time.Second    // older rows are used only if a request fails
	remoteEvery  = 2 * time.Second    // pause between refreshes of names in use
	remoteInUse  = failoverdc.BusyFor // a name is in use for so long after a question
	remoteForget = time.Hour          // a name without a question for so long is dropped
	remoteMax    = 4096               // names kept
	remoteJobs   = 8                  // names refreshed at once
)

// remoteKey is a name in another datacenter.
type remoteKey struct {
	kind     kind
	dc, name string
}

// remoteRows are the rows of another datacenter; they never change.
type remoteRows struct {
	rows
	unknown bool  // there is no such datacenter
	at      int64 // hostclock.Steady
}

// remoteName is what is known about a name in another datacenter.
type remoteName struct {
	version response.Version // counts refreshes

	mu     sync.Mutex // guards what follows
	rows   *remoteRows
	failed bool          // the last request failed
	used   time.Time     // last answer built from the rows
	flight chan struct{} // closed when the request under way ends; nil: none
}

// remotes keeps the last rows of other datacenters, so that names in use are answered at once, and also while the
// datacenter is unreachable.
type remotes struct {
	ask   Remote        // nil: there are no other datacenters
	asked chan struct{} // gets a value with each new name

	mu sync.Mutex // guards m; taken before the mu of a name
	m  map[remoteKey]*remoteName
}

// name is the entry of a key, made if need be.
func (r *remotes) name(k remoteKey, now time.Time) *remoteName {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.m[k]
	if n == nil {
		if len(r.m) >= remoteMax {
			r.makeRoom(now)
		}
		n = &remoteName{used: now}
		r.m[k] = n
		signal.Wake(r.asked)
	}
	return n
}

// makeRoom drops names that are not in use; if these are few, others too, so that
// not each invented name costs a search. The caller holds mu.
func (r *remotes) makeRoom(now time.Time) {
	for k, n := range r.m {
		if now.Sub(n.lastUse()) > remoteInUse {
			delete(r.m, k)
		}
	}
	for k := range r.m {
		if len(r.m) <= remoteMax-remoteMax/16 {
			return
		}
		delete(r.m, k)
	}
}

func (n *remoteName) lastUse() time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.used
}

// current is the rows if they can be used without a request, or nil. A datacenter or a name that did not exist is asked for
// again each time, so that clients see it as soon as it exists.
func (n *remoteName) current(now time.Time) *remoteRows {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.rows == nil || !n.failed && (!n.rows.found() || hostclock.Steady(now)-n.rows.at > int64(remoteFresh)) {
		return nil
	}
	n.used = now
	return n.rows
}

// lookup asks the datacenter; questions at the same time share one request. If the request fails, the last rows are used;
// an error means that there are none.
func (r *remotes) lookup(ctx context.Context, k remoteKey) (*remoteRows, error) {
	n := r.name(k, time.Now())
	n.mu.Lock()
	n.used = time.Now()
	wait := n.flight
	first := wait == nil
	if first {
		wait = make(chan struct{})
		n.flight = wait
	}
	n.mu.Unlock()
	var err error
	if first {
		err = r.refresh(ctx, k, n)
		n.mu.Lock()
		n.flight = nil
		n.mu.Unlock()
		close(wait)
	} else {
		select {
		case <-wait:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.rows != nil {
		return n.rows, nil
	}
	if err == nil {
		err = berth.ErrRemoteUnreachable
	}
	return nil, err
}

// refresh asks the datacenter and keeps its rows.
func (r *remotes) refresh(ctx context.Context, k remoteKey, n *remoteName) error {
	ctx, cancel := context.WithTimeout(ctx, remoteWait)
	defer cancel()
	got := &remoteRows{}
	var err error
	if k.kind == kindNode {
		got.node, err = r.ask.Node(ctx, k.dc, k.name)
	} else {
		got.instances, err = r.ask.Service(ctx, k.dc, k.name)
	}
	if errors.Is(err, berth.ErrNoPath) {
		got, err = &remoteRows{unknown: true}, nil
	}
	got.at = hostclock.Steady(time.Now())
	n.mu.Lock()
	n.failed = err != nil
	if err == nil {
		n.rows = got
	}
	n.mu.Unlock()
	n.version.Add(1)
	return err
}

// run refreshes names in use before their rows get old, until ctx ends.
func (r *remotes) run(ctx context.Context) error {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	slots := make(chan struct{}, remoteJobs)
	for {
		if r.none() {
			select {
			case <-ctx.Done():
			case <-r.asked:
			}
		}
		if backoff.Sleep(ctx, remoteEvery) != nil {
			return nil
		}
		for k, n := range r.inUse(time.Now()) {
			select {
			case slots <- struct{}{}:
			case <-ctx.Done():
				return nil
			}
			jobs.Go(func() {
				defer func() { <-slots }()
				_ = r.refresh(ctx, k, n)
			})
		}
	}
}

func (r *remotes) none() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.m) == 0
}

// inUse is the names to refresh. It makes the kept answers for all other names stale, so that the next question for one
// of them is noticed here.
func (r *remotes) inUse(now time.Time) map[remoteKey]*remoteName {
	names := map[remoteKey]*remoteName{}
	r.mu.Lock()
	defer r.mu.Unlock()
	for k, n := range r.m {
		idle := now.Sub(n.lastUse())
		if idle < remoteInUse {
			names[k] = n
			continue
		}
		if idle > remoteForget {
			delete(r.m, k)
		}
		n.version.Add(1)
	}
	return names
}

// remoteKeyOf is the key of a name. For a name without records it is a service that every datacenter has.
func remoteKeyOf(n *catalogName) remoteKey {
	if n.kind == kindEmpty {
		return remoteKey{kindService, n.dc, berth.ConsulServiceName}
	}
	return remoteKey{n.kind, n.dc, n.name}
}

// remote answers a prepared query or a name of another datacenter, if that is possible without a request.
func (z *Resolver) remote(b *build, n *catalogName) Plan {
	if z.remotes.ask == nil {
		return respond(b.nxdomain())
	}
	if n.dc != "" {
		b.moveTo(n.dc)
	}
	if n.kind == kindQuery {
		return Plan{outcome: &remoteQuery{b, *n}}
	}
	now := time.Now()
	known := z.remotes.name(remoteKeyOf(n), now)
	seen := known.version.Load()
	r := known.current(now)
	if r == nil {
		return Plan{outcome: &remoteQuery{b, *n}}
	}
	p := b.fromRemote(n, r)
	if a := p.Response(); a != nil {
		a.Version, a.Seen = &known.version, seen
	}
	return p
}

func (b *build) fromRemote(n *catalogName, r *remoteRows) Plan {
	if r.unknown {
		return respond(b.nxdomain())
	}
	return b.fromRows(n, r.rows)
}

// moveTo makes the answer one about a datacenter. A node of another one is another host, even if it has this one's name.
func (b *build) moveTo(dc string) {
	b.dc, b.asker.Node = dc, b.set.node
	if !strings.EqualFold(dc, b.set.dc) {
		b.asker.Node = "-"
	}
}

// askRemote asks another datacenter, or has a prepared query executed. It blocks.
func (z *Resolver) askRemote(ctx context.Context, q *wire.Query, o *remoteQuery) Plan {
	b, n := o.build, &o.name
	if n.kind == kindQuery {
		return z.query(ctx, q, b, n)
	}
	r, err := z.remotes.lookup(ctx, remoteKeyOf(n))
	if err != nil {
		z.log.Debug("asking another datacenter failed", "datacenter", n.dc, "name", n.name, "err", err)
		return respond(b.servfail(dns.ExtendedErrorCodeNetworkError))
	}
	return b.fromRemote(n, r)
}

// query has a prepared query executed. It blocks.
func (z *Resolver) query(ctx context.Context, q *wire.Query, b *build, n *catalogName) Plan {
	ctx, cancel := context.WithTimeout(ctx, remoteWait)
	defer cancel()
	res, err := z.remotes.ask.Query(ctx, b.dc, n.name, q.Src.Addr())
	var invalid *berth.InvalidError
	switch {
	case errors.Is(err, berth.ErrNoPath), errors.As(err, &invalid) && invalid.Status == 404, err == nil && res == nil:
		return respond(b.nxdomain())
	case err != nil:
		z.log.Debug("prepared query failed", "query", n.name, "err", err)
		return respond(b.servfail(dns.ExtendedErrorCodeNetworkError))
	}
	if res.Datacenter != "" {
		b.moveTo(res.Datacenter)
	}
	ttl := b.serviceTTL(res.Service, res.Nodes)
	if d, err := time.ParseDuration(res.DNS.TTL); err == nil && d >= 0 {
		ttl = wire.TTL(d)
	}
	b.chosen, b.sorted = true, res.Sorted
	p := b.service(res.Nodes, "", ttl)
	p.service, p.datacenter = res.Service, b.dc
	return p
}
