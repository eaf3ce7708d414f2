package registrator

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	hostsockets "berth/internal/host/sockets"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/registrator/internal/engine"
	"berth/registrator/internal/lostaddr"
	"berth/registrator/internal/process"
	"berth/registrator/labels"
)

// lostAddresses knows which registered addresses have left this host. The engine shows a binding as before when the host
// has lost its address.
type lostAddresses struct {
	cfg    *Config
	log    *slog.Logger
	engine *engineState
	save   trigger

	verdicts   map[labels.Socket]string // the last result of findLost
	held       map[netip.Addr]bool      // the registered addresses that this host has had
	unexamined trigger                  // an instance has an address without a verdict
}

// lostLoop keeps the verdicts up to date.
func (r *Registrator) lostLoop(ctx context.Context) error {
	for backoff.SleepOr(ctx, addressPoll, r.state.lost.unexamined) == nil {
		r.findLost(ctx, sync.OnceValue(hostsockets.HostAddrs))
		_ = backoff.Sleep(ctx, time.Second) // many new containers share the next round
	}
	return nil
}

// findLost examines the sockets of all running containers. own returns the host's addresses.
func (r *Registrator) findLost(ctx context.Context, own func() []netip.Addr) {
	sockets := map[labels.Socket]bool{}
	r.locked(func() {
		for _, rec := range r.state.records {
			r.state.lost.addSockets(sockets, rec, own)
		}
	})
	current := sync.OnceValue(func() string { return r.cfg.currentAddress(own()) })
	dial := func(addr string) error { return r.probe(ctx, addr, lostaddr.DialTimeout) }
	lost := lostaddr.Examine(sockets, dial, current)
	if ctx.Err() != nil || len(lost) == 0 {
		return
	}
	r.locked(func() {
		for _, rec := range r.state.lost.update(lost, r.state.records) {
			r.state.settle(rec, time.Now())
			r.dirty.added.fire()
		}
	})
}

// update takes the verdicts of an examination, and returns the containers that have a first or another one.
func (l *lostAddresses) update(verdicts map[labels.Socket]string, all records) (affected []*record) {
	before := l.verdicts
	l.verdicts = verdicts
	changed := func(in labels.Instance) bool {
		output, examined := before[in.At]
		return !examined || output != verdicts[in.At] || before[in.Second] != verdicts[in.Second]
	}
	for _, rec := range all {
		if rec.running() && slices.ContainsFunc(rec.lifetime().settings.Instances, changed) {
			affected = append(affected, rec)
		}
	}
	return affected
}

// addSockets notes for each socket of rec whether its address has left the host, and updates l.held and record.held.
func (l *lostAddresses) addSockets(left map[labels.Socket]bool, rec *record, own func() []netip.Addr) {
	p, ok := rec.phase.(*running)
	if !ok || len(own()) == 0 { // a sandbox hides even the loopback address
		return
	}
	var held []netip.Addr
	for _, in := range p.settings.Instances {
		for _, at := range []labels.Socket{in.At, in.Second} {
			here := at.IP.IsLoopback() || slices.Contains(own(), at.IP)
			bound := at.IP.IsValid() && slices.Contains(in.Bindings, at)
			if here || bound && l.sharesHost(p) {
				l.held[at.IP] = true
			}
			had := l.held[at.IP] || in.Literal && slices.Contains(rec.held, at.IP)
			if had && !slices.Contains(held, at.IP) {
				held = append(held, at.IP)
			}
			left[at] = left[at] || had && !here
		}
	}
	if !slices.Equal(held, rec.held) {
		rec.held = held
		l.save.fire()
	}
}

// sharesHost reports whether this process is known to see the interfaces on which the container's ports are published.
func (l *lostAddresses) sharesHost(p *running) bool {
	if self := l.engine.info.Self; self != nil {
		return self.Mode == "host" && !l.engine.info.Rootless
	}
	return p.exit != nil || process.InCgroup(p.c.State.PID, p.c.ID) // kernels before 5.10 cannot watch the process
}

// output says that the instance's address is lost, or returns "". Until the address has been examined, the verdict in
// docker.json holds, so that a restart of the agent does not put the instance back into DNS.
func (l *lostAddresses) output(rec *record, in *labels.Instance) string {
	if why, examined := l.verdicts[in.At]; examined {
		return why
	}
	l.unexamined.fire()
	for _, def := range rec.defs {
		for _, c := range def.Checks {
			if def.ID == in.Definition.ID && strings.HasPrefix(c.Output, problems.LostAddress+in.At.IP.String()+" ") {
				return c.Output
			}
		}
	}
	return ""
}

// without takes a lost second address out of the instance, which still serves at its first one.
func (l *lostAddresses) without(rec *record, in labels.Instance) *labels.Instance {
	if why := l.verdicts[in.Second]; why != "" {
		rec.logOnce(l.log, why, slog.LevelWarn, "the second address of an instance is not registered", "why", why)
		tagged := maps.Clone(in.Definition.TaggedAddresses)
		maps.DeleteFunc(tagged, func(_ string, a berth.ServiceAddress) bool { return a.Address == in.Second.IP.String() })
		in.Definition.TaggedAddresses = tagged
	}
	return &in
}

// atStart introduces the error of a start that has failed for a lost address, as after a reboot, or returns "".
func (l *lostAddresses) atStart(c *engine.Container, node netip.Addr) string {
	const cause = "cannot assign requested address"
	own := hostsockets.HostAddrs()
	bridged := l.engine.info.Self != nil && l.engine.info.Self.Mode != "host"
	seesHost := !bridged && slices.Contains(own, node)
	if !seesHost || !strings.Contains(c.State.StartError, cause) {
		return ""
	}
	for _, at := range slices.Concat(slices.Collect(maps.Values(c.Wanted))...) {
		if at.IP.IsGlobalUnicast() && !slices.Contains(own, at.IP) {
			return cause + ", since " + lostaddr.Output(at.IP, l.cfg.currentAddress(own)) + ". Docker says: "
		}
	}
	return ""
}

// currentAddress names the node's address, or the host's others if that is lost too, as with -dev or advertise_addr.
func (c *Config) currentAddress(own []netip.Addr) string {
	bridges := bridgeAddrs()
	own = slices.DeleteFunc(slices.Clone(own), func(a netip.Addr) bool { return !a.IsGlobalUnicast() || slices.Contains(bridges, a) })
	if node := cmp.Or(c.nodeAddresses()); slices.Contains(own, node) {
		return node.String()
	}
	return cmp.Or(plain.Some(own, 2, netip.Addr.String), "no other address")
}
