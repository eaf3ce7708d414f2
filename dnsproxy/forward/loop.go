package forward

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"slices"
	"strconv"
	"sync"
	"time"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"

	"berth/internal/host/hostdns"
	"berth/internal/signal"
)

// probeAgain is how often a disabled upstream is looked at again.
const probeAgain = 60 * time.Second

// probeWait is how long a probe may take.
const probeWait = 2 * time.Second

// maxProbes is how many probes are under way at once. Each has a socket.
const maxProbes = 64

// probes find upstreams that send our questions back to us: a question for <secret>.<n>.loop.test goes to each
// upstream, and the upstream whose question comes in here is disabled.
type probes struct {
	wake  chan struct{} // asks for a round soon
	turns chan struct{} // held by the probes under way

	mu   sync.Mutex // guards sent
	sent map[string]*upstream

	inDomains sync.Map // each domainProbe under way, by its wire name
}

// take removes a probe and returns the upstream that it was sent to, or nil.
func (p *probes) take(secret string) *upstream {
	p.mu.Lock()
	defer p.mu.Unlock()
	u := p.sent[secret]
	delete(p.sent, secret)
	return u
}

// looping tells whether any upstream is disabled, or sends a shared domain back.
func (f *Forwarder) looping() bool {
	for _, d := range f.sharedDomains() {
		for _, u := range f.routes.Load().upstreams() {
			if _, loops := d.backFrom(u); loops {
				return true
			}
		}
	}
	return slices.ContainsFunc(f.routes.Load().upstreams(), func(u *upstream) bool { return u.loop.Load() })
}

// onlyForTailnet reports whether u is a tailscaled that gets only certain domains. It answers those itself, but would send
// a probe back like any other name.
func (r *routes) onlyForTailnet(u *upstream) bool {
	return u.addr.Addr() == hostdns.TailscaleResolver && !slices.Contains(r.def.ups, u)
}

// findLoops sends a probe to each upstream. A disabled upstream that answers without sending the probe back is used again.
func (f *Forwarder) findLoops(ctx context.Context) {
	var round sync.WaitGroup
	defer round.Wait()
	round.Go(func() { f.findDomainLoops(ctx) })
	for n, u := range f.routes.Load().upstreams() {
		if f.routes.Load().onlyForTailnet(u) {
			u.loop.Store(false)
			continue
		}
		select {
		case f.probes.turns <- struct{}{}:
		case <-ctx.Done():
			return
		}
		round.Go(func() {
			defer func() { <-f.probes.turns }()
			var random [16]byte
			_, _ = rand.Read(random[:])
			secret := hex.EncodeToString(random[:])
			name, _ := wire.PackName(secret + "." + strconv.Itoa(n+1) + ".loop.test")
			f.probes.mu.Lock()
			f.probes.sent[secret] = u
			f.probes.mu.Unlock()
			before := u.loop.Load()
			ctx, stop := context.WithTimeout(ctx, probeWait)
			defer stop()
			sent := time.Now()
			err := f.probe(ctx, u, wire.NewQuery(name, dns.TypeTXT), form{})
			if err != nil && !u.silent() && slices.Contains(f.routes.Load().def.ups, u) { // revive finds out more, before a client has to
				u.unanswered(rootQuery, sent)
				signal.Wake(f.silent)
			}
			if f.probes.take(secret) != nil && before && err == nil && u.loop.CompareAndSwap(true, false) {
				f.log.Info("upstream no longer sends questions back, using it again", "upstream", u.addr.String())
			}
		})
	}
}

// probe asks u over UDP only, and tells whether there was any answer.
func (f *Forwarder) probe(ctx context.Context, u *upstream, q *wire.Query, form form) error {
	t := f.newTry(u, q, form)
	t.send()
	err := t.wait(ctx).err
	if err == nil {
		u.responded(time.Now())
	}
	return err
}

// CameBack tells whether a question is one of our own probes, and disables the upstream that sent it back.
func (f *Forwarder) CameBack(q *wire.Query) bool {
	name := q.Name()
	if q.Labels != 4 || name[0] != 32 || !bytes.HasSuffix(name, []byte("\x04loop\x04test\x00")) {
		return f.cameBackInDomain(q)
	}
	u := f.probes.take(string(name[1:33]))
	if u == nil {
		return false
	}
	if u.loop.CompareAndSwap(false, true) {
		f.log.Warn("upstream sends our own questions back, not using it: "+
			"check its forwarders, and that resolv.conf does not name this host", "upstream", u.addr.String(), "back_from", q.Src)
		signal.Wake(f.probes.wake)
	}
	return true
}

// suspicious tells whether a question that is being forwarded has come back from one of the upstreams.
func (g *group) suspicious(q *wire.Query) bool {
	for _, u := range g.ups {
		if u.addr.Addr() == q.Src.Addr() && !u.loop.Load() && !q.Src.Addr().IsLoopback() {
			return true
		}
	}
	return false
}
