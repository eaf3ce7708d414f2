package claims

import (
	"cmp"
	"slices"

	"berth"
	"berth/internal/text/servicename"
)

// initialStatuses returns the statuses with which a healthy container's checks start when it takes an ID over. If they
// started as critical, the name would have no instance until their first results.
func (e *Election) initialStatuses(win claim, rivals []claim) map[string]string {
	_, waited := e.losers[KeyOf(win.def)]
	last := e.holders[servicename.Fold(win.def.ID)].key
	served := slices.ContainsFunc(rivals, func(c claim) bool { return KeyOf(c.def) == last && e.isHealthy(c) })
	if !waited && !served || win.ownID(e.Node) || !e.isHealthy(win) {
		return nil
	}
	ttlFailed := slices.ContainsFunc(e.results[last], func(r berth.Check) bool {
		return r.Type == berth.CheckTTL && r.Status == berth.StatusCritical
	})
	statuses := map[string]string{}
	for _, ch := range win.def.Checks {
		presumed := win.by.Healthy // all that is known without a Checker
		if ch.Kind() == berth.CheckTTL {
			presumed = !ttlFailed // its reports so far went to the holder's check, which has the same ID
		}
		if presumed && ch.Status == "" {
			statuses[ch.ID] = berth.StatusPassing
		}
	}
	for _, r := range e.results[KeyOf(win.def)] {
		if r.Type != berth.CheckTTL {
			statuses[r.CheckID] = r.Status
		}
	}
	return statuses
}

// withStatuses returns def, or a copy whose checks have these initial statuses.
func withStatuses(def *berth.ServiceDefinition, statuses map[string]string) *berth.ServiceDefinition {
	if len(statuses) == 0 {
		return def
	}
	out := *def
	out.Checks = nil
	for _, ch := range def.Checks {
		c := *ch
		c.Status = cmp.Or(statuses[c.ID], c.Status)
		out.Checks = append(out.Checks, &c)
	}
	return &out
}
