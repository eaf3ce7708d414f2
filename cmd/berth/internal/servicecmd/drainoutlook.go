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
	"berth/internal/proxied"
)

const (
	textNoProvenHost = "no host will be left whose proxy has served it: "
	textLeftAlone    = "berth has left this name alone, so a drain does not move it"
)

// standing counts the instances of a service by what DNS does with them.
type standing struct {
	regular, backups int // healthy
	held             int // returned because their proxy still routes them
	leftAlone        int
	paths            int    // the most that one host serves
	unproven         string // why a healthy host does not have a proxied name
	warning          string // why an instance in warning does not count
}

// newStanding counts the instances with the given proof or a better one: DNS falls back on the others, but they may not serve.
func newStanding(rules choice.Rules, entries []*berth.HealthEntry, proof proxied.Proof) (s standing) {
	paths := proxied.Paths{}
	for i, a := range rules.Assess(entries) {
		switch x := entries[i]; {
		case a.Verdict == choice.Chosen && rules.Health(x) == choice.Held:
			s.held++
		case a.State == choice.Failing && a.Cause.Status == berth.StatusWarning:
			s.warning = "; " + inventory.Place(x) + " is in warning, and dns_config.only_passing is set"
		case a.State != choice.Up:
		case a.Verdict == choice.LeftAlone:
			s.leftAlone++
			s.unproven = a.Reason
		case proof.Beats(proxied.ProofOf(x.Service.Meta)):
			s.unproven = proxied.WhyUnproven(x)
		case a.Verdict.Unrouted():
		case choice.IsBackup(x.Service):
			s.backups++
		default:
			s.regular++
			paths.Add(x.Node.Name, x.Service.Meta)
		}
	}
	s.paths = paths.Most()
	return s
}

// drainOutlook says what a drain of chosen leaves of a service's instances. none reports that it takes the last ones.
func drainOutlook(
	service string, rules choice.Rules, all, chosen []*berth.HealthEntry, failovers func() []failover.Status,
) (text string, none bool) {
	drained := slices.Clone(all) // they stay in the catalog, where their metadata goes on setting the policy
	for i, x := range all {
		if slices.Contains(chosen, x) {
			drain := &berth.Check{Type: berth.CheckMaintenance, Status: berth.StatusCritical}
			drained[i] = &berth.HealthEntry{Node: x.Node, Service: x.Service, Checks: []*berth.Check{drain}}
		}
	}
	policy := choice.PolicyOf(all...)
	proof := proxied.BestProof(all, func(x *berth.HealthEntry) bool { return policy.Allows(rules.Health(x)) })
	before, after := newStanding(rules, all, proof), newStanding(rules, drained, proof)
	switch healthy := before.regular + before.backups; {
	case healthy == 0 && before.leftAlone > 0 && len(choice.Claiming(all)) == 0:
		return textLeftAlone, false
	case healthy == 0:
		return unhealthyOutlook(before.held > 0 && after.held == 0, before.unproven)
	case after.regular == 0 && after.backups > 0:
		return "no regular instance will be left: " + service + " will lead to its backups", false
	case after.regular == 0:
		return emptyOutlook(service, rules, after, failoverTarget(failovers(), service)) + after.warning, true
	case after.paths < before.paths:
		return "no host will be left that serves all of its paths", true
	case after.regular == 1:
		text = "1 healthy instance will be left"
	default:
		text = fmt.Sprintf("%d healthy instances will be left", after.regular)
	}
	if after.backups > 0 {
		text += ", besides the backups"
	}
	return text, false
}

// emptyOutlook says where a name will lead without a healthy instance. standby is its failover datacenter, or "".
func emptyOutlook(service string, rules choice.Rules, after standing, standby string) string {
	text := "no healthy instance will be left: " + service
	switch {
	case standby != "":
		return text + " will fail over to " + standby
	case after.held > 0:
		return text + " will lead to a host whose proxy still routes it"
	case after.unproven != "":
		return textNoProvenHost + after.unproven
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
		return "no host whose proxy has served it is healthy now", false
	}
	return "no instance is healthy now", false
}

var tagInName = regexp.MustCompile(`^[\w.-]+$`)

// namesLost returns the host names, and the tags that fit into a name, that no healthy instance has besides the chosen ones.
func namesLost(rules choice.Rules, all, chosen []*berth.HealthEntry) []string {
	stays := map[string]bool{}
	for _, x := range all {
		if rules.Health(x) != choice.Healthy || proxied.Is(x.Service.Meta) {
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
