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

// proxies has the containers that may be this host's reverse proxy, and defines the names that lead through them.
type proxies struct {
	cfg      *Config
	settings *settingsReader

	listeners []proxylabels.Listener
	known     bool // the first pass is complete
	trials    int  // that are under way
}

// follow finds the proxies among all containers. If they have changed, it returns the containers whose names may depend
// on them. synced reports that the first pass is complete.
func (p *proxies) follow(all records, synced bool) (affected []*record) {
	var list []proxylabels.Listener
	for _, rec := range all {
		if run := rec.lifetime(); run != nil {
			for _, l := range run.settings.Listeners {
				l.Fault = p.fault(rec)
				list = append(list, l)
			}
		}
	}
	slices.SortStableFunc(list, func(a, b proxylabels.Listener) int { return cmp.Compare(a.Container, b.Container) })
	if p.known == synced && slices.Equal(list, p.listeners) {
		return nil
	}
	p.listeners, p.known = list, synced
	for _, rec := range all {
		if rec.running() || len(rec.waking) > 0 { // also without such names now, since it may have some from docker.json
			affected = append(affected, rec)
		}
	}
	return affected
}

// fault says why a proxy's container is not healthy, or returns "".
func (p *proxies) fault(rec *record) string {
	why := rec.phase.critical()
	if status, _ := rec.health.result(p.cfg.HealthStarting); status == berth.StatusCritical && p.cfg.DockerHealth == "auto" {
		return cmp.Or(why, rec.health.Status)
	}
	return why
}

// define returns the definitions for names in a container's proxy labels. why is as for health.define.
func (p *proxies) define(rec *record, names []labels.Proxied, why string, now time.Time) (defs []berth.ServiceDefinition) {
	if !p.known { // the proxy may not have been inspected yet, so docker.json knows better
		defs = slices.DeleteFunc(slices.Clone(rec.defs), func(d berth.ServiceDefinition) bool { return !proxied.Is(d.Meta) })
		if why != "" && len(rec.waking) == 0 {
			return critical(defs, why)
		}
		return defs
	}
	before := rec.gates
	if before == nil || !p.settings.domainsUnknown { // until then, names may lack some that have a saved proof
		rec.gates = make(map[string]*proxylabels.Gate, len(names))
	}
	for _, in := range names {
		gate := before[in.Route.Host]
		if gate == nil {
			gate = proxylabels.NewGate(proxylabels.Verdict{Proof: proxied.Pending})
		}
		rec.gates[in.Route.Host] = gate
		c := proxylabels.Container{Started: rec.startedAt(), Running: why == "", Unhealthy: in.UseHealth && rec.health.Status == "unhealthy"}
		defs = append(defs, gate.Apply(rec.health.define(&in.Instance, why, p.cfg), in.Route, c, p.listeners, now))
	}
	return defs
}

// withWaking puts the names of rec.waking among the definitions of a container that has ended.
func (p *proxies) withWaking(rec *record, defs []berth.ServiceDefinition, now time.Time) []berth.ServiceDefinition {
	if len(rec.waking) == 0 {
		return defs
	}
	defs = slices.DeleteFunc(defs, func(d berth.ServiceDefinition) bool { return proxied.Is(d.Meta) })
	return append(defs, p.define(rec, rec.waking, cmp.Or(rec.phase.critical(), "exited"), now)...)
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
