package dnsview

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/daemon/internal/agenttoken"
	"berth/dnsproxy"
	"berth/internal/acl"
	"berth/internal/signal"
	"berth/store"
)

// dnsAccess knows what DNS on this agent may read. Answers are built from a view that shows no more than that.
type dnsAccess struct {
	log    *slog.Logger
	store  *store.Store
	tokens *agenttoken.Tokens
	view   func() dnsproxy.View // of the whole catalog
	dns    *dnsproxy.Server
	known  chan struct{} // closed after the first look at the stored tokens

	policy atomic.Pointer[string]    // acl.dns
	now    atomic.Pointer[dnsRights] // nil: everything
}

// dnsRights are those of the token for DNS.
type dnsRights struct {
	*acl.Rights        // nil: the token is not valid
	secret      string // "": DNS asks like a client without a token
	reported    bool   // the log says that the token is not valid
}

// tokenLook is how often the token is looked at, because it may have expired.
const tokenLook = 5 * time.Second

// run follows changes of the token and its rights until ctx ends.
func (a *dnsAccess) run(ctx context.Context) error {
	if !signal.Await(ctx, a.store.Loaded()) {
		return nil
	}
	looked := sync.OnceFunc(func() { close(a.known) })
	tick := time.NewTicker(tokenLook)
	defer tick.Stop()
	for {
		set := a.tokens.Changed.Wait()
		changed := a.store.RightsChanged()
		a.look(ctx)
		looked()
		select {
		case <-ctx.Done():
			return nil
		case <-set:
		case <-changed:
		case <-tick.C:
		}
	}
}

// look finds out what DNS may read now, and makes the kept answers stale if that has changed.
func (a *dnsAccess) look(ctx context.Context) {
	before, next := a.now.Load(), a.find(ctx)
	if before == next || before != nil && next != nil && before.secret == next.secret && before.Rights != nil && next.Rights != nil && next.Same(before.Rights) {
		return
	}
	a.now.Store(next)
	a.dns.CatalogChanged([]berth.Change{{All: true}})
}

// find returns the rights of the token for DNS, nil when everything may be read.
func (a *dnsAccess) find(ctx context.Context) *dnsRights {
	mode, policy, own := a.store.ACLMode(), *a.policy.Load(), a.tokens.Get(agenttoken.DNS)
	if mode == berth.ACLOff || mode == berth.ACLDryRun || policy == "all" || policy == "" && own == "" {
		return nil
	}
	secret := own
	if policy == "token" {
		secret = cmp.Or(own, a.tokens.Get(agenttoken.Default))
	}
	ctx, cancel := context.WithTimeout(ctx, tokenLook)
	defer cancel()
	rights, err := a.store.Rights(ctx, secret)
	if err != nil {
		// Before the first sync no token is known, and servers that do not respond say nothing about it.
		old, invalid := a.now.Load(), a.view().Synced() && errors.Is(err, berth.ErrACLNotFound)
		if invalid && (old == nil || !old.reported) {
			a.log.Error("the token for DNS is not valid, so that names of the catalog are answered with SERVFAIL: set another one with `berth acl set-agent-token dns`", "err", err)
		}
		return &dnsRights{secret: secret, reported: invalid}
	}
	return &dnsRights{Rights: rights, secret: secret}
}

// current is the source of DNS answers.
func (a *dnsAccess) current() dnsproxy.View {
	if r := a.now.Load(); r != nil {
		return readableView{a.view(), r.Rights}
	}
	return a.view()
}

// readableView shows what a token may read.
type readableView struct {
	dnsproxy.View
	rights *acl.Rights // nil: the token is not valid
}

// Synced is false without a valid token: DNS answers with SERVFAIL then.
func (v readableView) Synced() bool { return v.rights != nil && v.View.Synced() }

func (v readableView) reads(node, service string) bool {
	return v.rights != nil && v.rights.Allows(acl.Node, acl.Read, node) && (service == "" || v.rights.Allows(acl.Service, acl.Read, service))
}

// Service returns the instances that the token may read.
func (v readableView) Service(name string) (out []*berth.HealthEntry) {
	all := v.View.Service(name)
	if v.rights != nil && v.rights.AllowsAll(acl.Node, acl.Read) && v.rights.AllowsAll(acl.Service, acl.Read) {
		return all
	}
	for _, e := range all {
		if v.reads(e.Node.Name, e.Service.Name) {
			out = append(out, e)
		}
	}
	return out
}

// Node finds a node by name.
func (v readableView) Node(name string) (*berth.Node, bool) {
	if n, ok := v.View.Node(name); ok && v.reads(n.Name, "") {
		return n, true
	}
	return nil, false
}

// Servers returns the servers that the token may read.
func (v readableView) Servers() []*berth.Node {
	return slices.DeleteFunc(slices.Clone(v.View.Servers()), func(n *berth.Node) bool { return !v.reads(n.Name, "") })
}

// Addr returns what an address belongs to.
func (v readableView) Addr(ip netip.Addr) []berth.Name {
	return slices.DeleteFunc(slices.Clone(v.View.Addr(ip)), func(n berth.Name) bool { return !v.reads(n.Node, n.Service) })
}
