package registrator

import (
	"cmp"
	"slices"
	"time"

	"berth"
	"berth/internal/proxied"
	"berth/registrator/internal/proxylabels"
	"berth/registrator/labels"
)

// proxyState has the containers that may be this host's reverse proxy.
type proxyState struct {
	listeners      []proxylabels.Listener
	listenersKnown bool // the first pass is complete
	trials         int  // that are under way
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
	s.listeners, s.listenersKnown = list, s.synced
	for _, rec := range s.records {
		if rec.running() || len(rec.waking) > 0 { // also without such names now, since it may have some from docker.json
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

// defineProxied returns the definitions for names in a container's proxy labels. why is as for defineInstance.
func (s *state) defineProxied(rec *record, names []labels.Proxied, why string, now time.Time) (defs []berth.ServiceDefinition) {
	if !s.listenersKnown { // the proxy may not have been inspected yet, so docker.json knows better
		defs = slices.DeleteFunc(slices.Clone(rec.defs), func(d berth.ServiceDefinition) bool { return !proxied.Is(d.Meta) })
		if why != "" && len(rec.waking) == 0 {
			return critical(defs, why)
		}
		return defs
	}
	before := rec.gates
	if before == nil || !s.settings.domainsUnknown { // until then, names may lack some that have a saved proof
		rec.gates = make(map[string]*proxylabels.Gate, len(names))
	}
	for _, in := range names {
		gate := before[in.Route.Host]
		if gate == nil {
			gate = proxylabels.NewGate(proxylabels.Verdict{Proof: proxied.Pending})
		}
		rec.gates[in.Route.Host] = gate
		c := proxylabels.Container{Started: rec.startedAt(), Running: why == "", Unhealthy: in.UseHealth && rec.health.Status == "unhealthy"}
		defs = append(defs, gate.Apply(s.defineInstance(&in.Instance, why, rec.health), in.Route, c, s.listeners, now))
	}
	return defs
}

// withWaking puts the names of rec.waking among the definitions of a container that has ended.
func (s *state) withWaking(rec *record, defs []berth.ServiceDefinition, now time.Time) []berth.ServiceDefinition {
	if len(rec.waking) == 0 {
		return defs
	}
	defs = slices.DeleteFunc(defs, func(d berth.ServiceDefinition) bool { return proxied.Is(d.Meta) })
	return append(defs, s.defineProxied(rec, rec.waking, cmp.Or(rec.phase.critical(), "exited"), now)...)
}

// nextGate is when the next of the container's gates has something due; zero: none has.
func (rec *record) nextGate(now time.Time) (next time.Time) {
	for _, gate := range rec.gates {
		if gate.Deadline().After(now) {
			next = earliest(next, gate.Deadline())
		}
	}
	return next
}
