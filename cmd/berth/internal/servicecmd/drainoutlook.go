package servicecmd

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/choice"
	"berth/internal/client"
	"berth/internal/failover"
	"berth/internal/problems"
	"berth/internal/serviceurl"
)

const (
	textNoProvenHost = "no host will be left whose proxy has served it: "
	textNoProvenNow  = "no host whose proxy has served it is healthy now"
	textLeftAlone    = "berth has left this name alone, so a drain does not move it"
)

// drainOutlook says what a drain of chosen leaves of a service's instances. none reports that it takes the last ones.
func drainOutlook(
	service string, rules choice.Rules, all, chosen []*berth.HealthEntry, failovers inventory.FailoverList,
) (text string, none bool) {
	drained := slices.Clone(all) // they stay in the catalog, where their metadata goes on setting the policy
	for i, x := range all {
		if slices.Contains(chosen, x) {
			drain := &berth.Check{Type: berth.CheckMaintenance, Status: berth.StatusCritical}
			drained[i] = &berth.HealthEntry{Node: x.Node, Service: x.Service, Checks: []*berth.Check{drain}}
		}
	}
	before, after := rules.Standing(all, all), rules.Standing(drained, all)
	switch healthy := before.Regular + before.Backups; {
	case healthy == 0:
		return unhealthyOutlook(before.Held > 0 && after.Held == 0, before.Unproven)
	case after.Regular == 0 && after.Backups > 0:
		return "no regular instance will be left: " + service + " will lead to its backups", false
	case after.Regular == 0:
		text = emptyOutlook(service, rules, after, failoverTarget(failovers(), service))
		if after.Warned != nil {
			text += "; " + inventory.Place(after.Warned) + " is in warning, and dns_config.only_passing is set"
		}
		return text, true
	case after.Paths < before.Paths:
		return "no host will be left that serves all of its paths", true
	case after.Regular == 1:
		text = "1 healthy instance will be left"
	default:
		text = fmt.Sprintf("%d healthy instances will be left", after.Regular)
	}
	if after.Backups > 0 {
		text += ", besides the backups"
	}
	return text, false
}

// isLeftAlone reports whether a service is a name in proxy labels that keeps an address that it has elsewhere.
func isLeftAlone(e *cli.Env, name string, all []*berth.HealthEntry, failovers inventory.FailoverList) bool {
	if !serviceurl.IsProxied(all) {
		return false
	}
	var r berth.Resolution
	if e.Flags.Client.Datacenter == "" { // the agent resolves no other datacenter's host names
		r, _ = inventory.Resolve(e, name) // without it, the catalog's word stands
	}
	return inventory.WhyLeftAlone(e, r, name, all, failovers) != ""
}

// emptyOutlook says where a name will lead without a healthy instance. standby is its failover datacenter, or "".
func emptyOutlook(service string, rules choice.Rules, after choice.Standing, standby string) string {
	text := "no healthy instance will be left: " + service
	switch {
	case standby != "":
		return text + " will fail over to " + standby
	case after.Held > 0:
		return text + " will lead to a host whose proxy still routes it"
	case after.Unproven != "":
		return textNoProvenHost + after.Unproven
	case rules.LastKnown:
		return text + " will keep its last addresses, although they are drained (dns_config.empty_service)"
	}
	return text + " will not resolve"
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
		return textNoProvenNow, false
	}
	return "no instance is healthy now", false
}

var tagInName = regexp.MustCompile(`^[\w.-]+$`)

// namesLost returns the host names, and the tags that fit into a name, that no healthy instance has besides the chosen ones.
func namesLost(rules choice.Rules, all, chosen []*berth.HealthEntry) []string {
	stays := map[string]bool{}
	for _, x := range all {
		if rules.Health(x) != choice.Healthy || serviceurl.IsHostName(x) {
			continue
		}
		has := func(name string) { stays[name] = stays[name] || !slices.Contains(chosen, x) }
		for name, service := range x.Service.DNSNames() {
			if host, complete := strings.CutSuffix(name, "."); complete && service == x.Service.Name {
				has("the name " + host)
			}
		}
		for _, tag := range x.Service.Tags {
			if tagInName.MatchString(tag) {
				has("the tag " + strings.ToLower(tag))
			}
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(stays)), func(name string) bool { return stays[name] })
}

// otherRules returns the rules of the hosts that judge an instance in warning differently, and words for those hosts, or "".
func otherRules(e *cli.Env, rules choice.Rules, all []*berth.HealthEntry) (_ choice.Rules, hosts string) {
	if !slices.ContainsFunc(all, func(x *berth.HealthEntry) bool { return x.Status() == berth.StatusWarning }) {
		return rules, ""
	}
	members, _ := e.Agent.Agent().Members(e.Ctx, client.MemberQuery{}) // without them, the agent's rules stand for all
	switch with, without := problems.CountOnlyPassing(members); {
	case !rules.OnlyPassing && with > 0:
		hosts = "hosts with only_passing"
	case rules.OnlyPassing && with > 0 && without > 0: // agents of 0.5.0 never have the tag
		hosts = "hosts without only_passing"
	}
	rules.OnlyPassing = !rules.OnlyPassing
	return rules, hosts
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
