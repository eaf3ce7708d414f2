package registrator

import (
	"net/netip"
	"slices"
	"time"

	"berth"
	"berth/internal/proxied"
	"berth/registrator/internal/process"
	"berth/registrator/internal/proxylabels"
)

// clues let the next run of the agent check a container without the engine. They are in docker.json.
type clues struct {
	PID     int               `json:",omitempty"` // of its first process, if the agent could watch that
	Probe   *string           `json:",omitempty"` // see probeAddress; nil: 0.4.0 has written the file
	Proxies map[string]string `json:",omitempty"` // the proxy's container for each name in its proxy labels

	// These outlast a reboot.
	Proofs  map[string]proxylabels.Verdict `json:",omitempty"` // of those names
	Stopped bool                           `json:",omitempty"` // its end has been dealt with
	Held    []netip.Addr                   `json:",omitempty"` // see record.held
}

// gates returns those for the saved proofs.
func (c clues) gates() map[string]*proxylabels.Gate {
	gates := map[string]*proxylabels.Gate{}
	for name, verdict := range c.Proofs {
		gates[name] = proxylabels.NewGate(verdict)
	}
	return gates
}

func (rec *record) clues() clues {
	c := clues{Probe: new(string), Stopped: rec.stopped(), Held: rec.held, Proofs: map[string]proxylabels.Verdict{}}
	for name, gate := range rec.gates {
		c.Proofs[name] = gate.Verdict()
	}
	switch p := rec.phase.(type) {
	case *unseen:
		return p.clues
	case *running:
		if p.exit != nil {
			c.PID = p.c.State.PID
		}
		*c.Probe, c.Proxies = p.probeAddress(), map[string]string{}
		for name, gate := range rec.gates {
			c.Proxies[name] = gate.Proxy()
		}
	}
	return c
}

// worthSaving reports whether instances depend on the container: its own, or those whose proxy it may be. So do a
// proof and a held address, at its next start.
func (rec *record) worthSaving() bool {
	if p, ok := rec.phase.(*unseen); ok && p.PID != 0 || len(rec.gates) > 0 || len(rec.held) > 0 {
		return true
	}
	return len(rec.defs) > 0 || rec.running() && len(rec.lifetime().settings.Listeners) > 0
}

// restore makes the records of the containers in docker.json. Those whose process has ended are critical from the start.
func (s *state) restore(f *owned) {
	samePIDs := f.Init == process.InitName()
	for id, c := range f.Containers {
		p := &unseen{clues: c.clues, saved: c.Services}
		if !samePIDs {
			p.PID = 0
		}
		if len(c.Services) > 0 {
			stamp, _ := time.Parse(time.RFC3339Nano, c.Services[0].Meta[berth.MetaStarted]) // zero if docker.json lacks it
			p.started = s.clock.Started(stamp, p.PID, id)
		}
		if p.Probe == nil {
			guess := s.settings.guessProbe(c.Services, f.Bridges)
			p.Probe = &guess
		}
		rec := s.record(id)
		rec.name, rec.defs, rec.health, rec.phase = c.Name, c.Services, c.Health, p
		rec.gates, rec.held = c.gates(), c.Held
		for _, ip := range c.Held {
			s.lost.held[ip] = s.lost.held[ip] || len(c.Services) > 0 // a stopped container's may be from an earlier boot
		}
	}
	s.findEnded()
}

// guessProbe takes an instance's address for its container's, if it is on this host. A label can set any other.
func (sr *settingsReader) guessProbe(defs []berth.ServiceDefinition, bridges *berth.Bridges) string {
	for _, d := range slices.Backward(defs) {
		ip, err := netip.ParseAddr(d.Address)
		local := ip == sr.nodeAddr || ip == sr.nodeAddr6 ||
			bridges != nil && slices.ContainsFunc(bridges.List, func(b berth.Bridge) bool { return b.Subnet.Contains(ip) })
		if err == nil && local && d.Meta[berth.MetaProto] == "tcp" && !checkedWithoutEngine(d.Checks) {
			return netip.AddrPortFrom(ip, uint16(d.Port)).String()
		}
	}
	return ""
}

// watchUnseen watches the processes that docker.json names.
func (s *state) watchUnseen() {
	for id, rec := range s.records {
		if p, ok := rec.phase.(*unseen); ok && !p.ended {
			p.exit = s.exits.watch(p.PID, id)
		}
	}
	s.findEnded()
}

// findEnded looks for those processes of docker.json that are not watched.
func (s *state) findEnded() {
	for id, rec := range s.records {
		if p, ok := rec.phase.(*unseen); ok && !p.ended && p.exit == nil && process.HasEnded(p.PID, id) {
			s.endUnseen(rec, p, time.Now())
		}
	}
}

// endUnseen makes the instances of a container critical, and those whose proxy it is. Only an inspect removes them,
// since the container's settings may keep them.
func (s *state) endUnseen(rec *record, p *unseen, now time.Time) {
	p.ended = true
	s.settle(rec, now)
	for _, other := range s.records {
		behind, ok := other.phase.(*unseen)
		if !ok || len(behind.Proxies) == 0 {
			continue
		}
		behind.saved = slices.Clone(behind.saved)
		for i, d := range behind.saved {
			if behind.Proxies[d.Name] == rec.name && proxied.Is(d.Meta) {
				behind.saved[i] = critical(behind.saved[i:i+1], "container "+rec.name+": exited")[0]
			}
		}
		s.settle(other, now)
	}
}
