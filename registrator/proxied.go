package registrator

import (
	"cmp"
	"slices"
	"time"

	"berth"
	"berth/internal/proxied"
	"berth/registrator/internal/proxylabels"
)

// proxyState has the containers that may be this host's reverse proxy.
type proxyState struct {
	listeners      []proxylabels.Listener
	listenersKnown bool // the first pass is complete
}

// followProxies brings the names in proxy labels up to date when a proxy has changed.
func (s *state) followProxies(now time.Time) {
	var list []proxylabels.Listener
	for _, rec := range s.records {
		if run := rec.lifetime(); run != nil {
			for _, l := range run.settings.Listeners {
				l.Fault = s.proxyFault(rec)
				list = append(list, l)
			}
		}
	}
	slices.SortStableFunc(list, func(a, b proxylabels.Listener) int { return cmp.Compare(a.Container, b.Container) })
	if s.listenersKnown == s.synced && slices.Equal(list, s.listeners) {
		return
	}
	s.proxyState = proxyState{list, s.synced}
	for _, rec := range s.records {
		if rec.running() { // also without such names now, since it may have some from docker.json
			s.settle(rec, now)
		}
	}
}

// proxyFault says why a proxy's container is not healthy, or returns "".
func (s *state) proxyFault(rec *record) string {
	why := rec.phase.critical()
	if status, _ := rec.health.result(s.cfg.HealthStarting); status == berth.StatusCritical && s.cfg.DockerHealth == "auto" {
		return cmp.Or(why, rec.health.Status)
	}
	return why
}

// defineProxied returns the definitions for the names in the proxy labels of a running container.
func (s *state) defineProxied(rec *record, p *running, now time.Time) (defs []berth.ServiceDefinition) {
	if !s.listenersKnown { // the proxy may not have been inspected yet, so docker.json knows better
		defs = slices.DeleteFunc(slices.Clone(rec.defs), func(d berth.ServiceDefinition) bool { return !proxied.Is(d.Meta) })
		if why := p.critical(); why != "" {
			return critical(defs, why)
		}
		return defs
	}
	before := p.gates
	p.gates = make(map[string]*proxylabels.Gate, len(p.settings.Proxied))
	for _, in := range p.settings.Proxied {
		gate := before[in.Route.Host]
		if gate == nil {
			gate = proxylabels.NewGate(in.Route, s.listeners, rec.startedAt())
		}
		p.gates[in.Route.Host] = gate
		defs = append(defs, gate.Apply(s.defineInstance(&in.Instance, p.critical(), rec.health), in.Route, s.listeners, now))
	}
	return defs
}

// nextGate is when the next of the container's gates opens; zero: none will.
func (rec *record) nextGate(now time.Time) (next time.Time) {
	if p, ok := rec.phase.(*running); ok {
		for _, gate := range p.gates {
			if gate.Deadline().After(now) {
				next = earliest(next, gate.Deadline())
			}
		}
	}
	return next
}
