package registrator

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/internal/backoff"
	hostsockets "berth/internal/host/sockets"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/registrator/internal/lostaddr"
	"berth/registrator/labels"
)

// lostLoop keeps state.lost up to date. The engine shows a binding as before when the host has lost its address.
func (r *Registrator) lostLoop(ctx context.Context) error {
	s := &r.state
	for backoff.SleepOr(ctx, addressPoll, r.newSocket) == nil {
		var sockets map[labels.Socket]bool
		r.locked(func() { sockets = s.registeredSockets() })
		if len(sockets) == 0 {
			continue
		}
		own := hostsockets.HostAddrs()
		host := lostaddr.Host{Addrs: own, Current: func() string { return r.cfg.currentAddress(own) }, Dial: r.cfg.Probe}
		lost := host.Examine(ctx, sockets)
		r.locked(func() {
			if ctx.Err() == nil && !maps.Equal(lost, s.lost) {
				s.setLost(lost)
			}
		})
		_ = backoff.Sleep(ctx, time.Second) // many new containers share the next round
	}
	return nil
}

func (s *state) setLost(lost map[labels.Socket]string) {
	s.lost = lost
	for _, rec := range s.records {
		if rec.running() {
			s.settle(rec, time.Now())
		}
	}
	s.dirty.added.fire()
}

// registeredSockets returns the argument of lostaddr.Host.Examine, and adds to record.held.
func (s *state) registeredSockets() map[labels.Socket]bool {
	sockets, own := map[labels.Socket]bool{}, sync.OnceValue(hostsockets.HostAddrs)
	for _, rec := range s.records {
		if p, ok := rec.phase.(*running); ok {
			for _, in := range p.settings.Instances {
				if in.Literal && !slices.Contains(rec.held, in.At.IP) && slices.Contains(own(), in.At.IP) {
					rec.held = append(rec.held, in.At.IP)
					s.save.fire()
				}
				wasHere := slices.Contains(rec.held, in.At.IP) || rec.lastLost(&in) != "" || in.Bound && s.sharesHost(p)
				sockets[in.At] = sockets[in.At] || wasHere
			}
		}
	}
	return sockets
}

// sharesHost reports whether this process is known to see the interfaces on which the container's ports are published.
func (s *state) sharesHost(p *running) bool {
	if self := s.info.self; self != nil {
		return self.Mode == "host" && !s.info.rootless
	}
	return p.exit != nil || inCgroup(p.c.state.pid, p.c.ID) // kernels before 5.10 cannot watch the process
}

// lostOutput says that the instance's address is lost, or returns "". Until the address has been examined, the verdict in
// docker.json holds, so that a restart of the agent does not put the instance back into DNS.
func (s *state) lostOutput(rec *record, in *labels.Instance) string {
	if output, examined := s.lost[in.At]; examined {
		return output
	}
	s.newSocket.fire()
	return rec.lastLost(in)
}

// lastLost returns the output with which the instance was last registered, if that says that its address is lost.
func (rec *record) lastLost(in *labels.Instance) string {
	for _, def := range rec.defs {
		for _, c := range def.Checks {
			if def.ID == in.Definition.ID && strings.HasPrefix(c.Output, problems.LostAddress+in.At.IP.String()+" ") {
				return c.Output
			}
		}
	}
	return ""
}

// lostAtStart introduces the error of a start that has failed for a lost address, as after a reboot, or returns "".
func (s *state) lostAtStart(c *inspected) string {
	const cause = "cannot assign requested address"
	own := hostsockets.HostAddrs()
	bridged := s.info.self != nil && s.info.self.Mode != "host"
	seesHost := !bridged && slices.Contains(own, cmp.Or(s.nodeAddr, s.nodeAddr6))
	if !seesHost || !strings.Contains(c.state.startError, cause) {
		return ""
	}
	for _, at := range slices.Concat(slices.Collect(maps.Values(c.Wanted))...) {
		if at.IP.IsGlobalUnicast() && !slices.Contains(own, at.IP) {
			return cause + ", since " + lostaddr.Output(at.IP, s.cfg.currentAddress(own)) + ". Docker says: "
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
