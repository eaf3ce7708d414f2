package servicecmd

import (
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/choice"
	"berth/internal/failover"
	"berth/internal/proxied"
)

const (
	textNoProvenHost = "no host will be left whose proxy has served it: "
	textLeftAlone    = "berth has left this name alone, so a drain does not move it"
)

// drainOutlook says what a drain of chosen leaves of a service's instances. none reports that it takes the last ones.
func drainOutlook(
	service string, all, chosen []*berth.HealthEntry, failovers func() []failover.Status,
) (text string, none bool) {
	var healthy, left, backups, leftAlone int
	var unproven string // why another host cannot take a proxied name over
	claims := choice.Claiming(all)
	held, heldLeft := countHeld(claims, chosen)
	best := proxied.BestProof(all, func(x *berth.HealthEntry) bool { return x.Status() != berth.StatusCritical })
	if held > 0 {
		best = proxied.Served
	}
	for _, x := range all {
		if x.Status() == berth.StatusCritical {
			continue
		}
		alone := proxied.LeftAlone(x.Service.Meta)
		if best.Beats(proxied.ProofOf(x.Service.Meta)) || alone && len(claims) > 0 {
			unproven = proxied.WhyUnproven(x)
			continue
		}
		if alone {
			leftAlone++
		}
		if healthy++; slices.Contains(chosen, x) {
			continue
		}
		if choice.IsBackup(x.Service) {
			backups++
		} else {
			left++
		}
	}
	switch {
	case healthy == 0:
		return unhealthyOutlook(held > 0 && heldLeft == 0, unproven)
	case leftAlone == healthy:
		return textLeftAlone, false
	case left == 0 && backups > 0:
		return "no regular instance will be left: " + service + " will lead to its backups", false
	case left == 0:
		if dc := failoverTarget(failovers(), service); dc != "" {
			return "no healthy instance will be left: " + service + " will fail over to " + dc, true
		}
		if heldLeft > 0 {
			return "no healthy instance will be left: " + service + " will lead to a host whose proxy still routes it", true
		}
		if unproven != "" {
			return textNoProvenHost + unproven, true
		}
		return "no healthy instance will be left: " + service + " will not resolve", true
	case losesPaths(all, chosen, best):
		return "no host will be left that serves all of its paths", true
	case left == 1:
		text = "1 healthy instance will be left"
	default:
		text = fmt.Sprintf("%d healthy instances will be left", left)
	}
	if backups > 0 {
		text += ", besides the backups"
	}
	return text, false
}

// unhealthyOutlook is drainOutlook for a name that leads to no healthy instance. It objects only to a move to an unproven
// host, because scripts drain a broken container without -yes.
func unhealthyOutlook(takesLastHeld bool, unproven string) (text string, none bool) {
	switch {
	case takesLastHeld && unproven != "":
		return textNoProvenHost + unproven, true
	case takesLastHeld:
		return "no instance is healthy now, and the name will lose the last host whose proxy still routes it", false
	case unproven != "":
		return "no host whose proxy has served it is healthy now", false
	}
	return "no instance is healthy now", false
}

// countHeld counts the instances that DNS may return because their proxy still routes them, before and after a drain.
func countHeld(all, chosen []*berth.HealthEntry) (before, after int) {
	holds := choice.PolicyOf(all...).Allows(choice.Held)
	for _, x := range all {
		if holds && proxied.StillRouted(x) {
			before++
			if !slices.Contains(chosen, x) {
				after++
			}
		}
	}
	return before, after
}

// losesPaths reports whether a drain leaves a proxied name only hosts that lack some of its containers.
func losesPaths(all, chosen []*berth.HealthEntry, proof proxied.Proof) bool {
	healthy := func(x *berth.HealthEntry) bool {
		return x.Status() != berth.StatusCritical && proxied.ProofOf(x.Service.Meta) == proof
	}
	left := func(x *berth.HealthEntry) bool { return healthy(x) && !slices.Contains(chosen, x) }
	return proxied.PathsOf(all, left).Most() < proxied.PathsOf(all, healthy).Most()
}

// withoutFailedHosts leaves out the instances whose checks pass only because nobody has recorded their host's failure.
// Where the agent does not say which those are, the catalog's word stands.
func withoutFailedHosts(e *cli.Env, all []*berth.HealthEntry) []*berth.HealthEntry {
	if e.Flags.Client.Datacenter != "" {
		return all
	}
	quiet := *e
	quiet.Agent = e.Agent.Stale()
	quiet.Agent.Warn, quiet.Agent.Refused = nil, nil
	hosts := inventory.NewFailedHosts(&quiet, "")
	return slices.DeleteFunc(slices.Clone(all), func(x *berth.HealthEntry) bool {
		if x.Status() == berth.StatusCritical {
			return false
		}
		failed, _ := hosts.Has(x.Node.Name, x.Service.Name, x.Service.ID)
		return failed
	})
}

// readFailovers takes up to 2 s, because the agent asks the other datacenters.
func readFailovers(e *cli.Env) (all []failover.Status) {
	quiet := e.Agent.Stale()
	quiet.Warn = nil
	all, _ = quiet.Failover().List(e.Ctx) // an older agent has none
	return all
}

// failoverTarget returns the first of a service's failover datacenters that has a healthy instance, or "".
func failoverTarget(all []failover.Status, service string) string {
	for _, s := range all {
		for _, site := range s.Targets {
			if strings.EqualFold(s.Service, service) && site.Healthy > 0 {
				return site.Datacenter
			}
		}
	}
	return ""
}
