package serviceurl

import (
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/internal/choice"
)

// advise returns what a view means for its clients, without Who.
func (s *service) advise(v *view) Client {
	c := Client{Choice: s.reasons(v)}
	c.A, c.MoreA = first(distinct(v.a, address), maxRecords)
	c.SRV, c.MoreSRV = first(distinct(v.srv, target.hostPort), maxRecords)
	withheld := s.withheld(v)
	stray := where(v.a, func(t target) bool { return s.strayLoopback(v.networks, t) })
	switch {
	case s.leftAlone():
		c.A, c.MoreA, c.SRV, c.MoreSRV = []string{}, 0, []string{}, 0
		c.Why = "The name has an address elsewhere, and keeps it until a host's proxy has served the whole name to berth. " +
			"If it works, there is nothing to do."
		if s.Address != nil && s.Address.Decision.Reason == berth.DNSHidden {
			c.Why = "The name leads elsewhere: " + s.Address.Decision.Detail + "."
		}
		return c
	case s.every(func(a choice.Assessment) bool { return a.Verdict.Unrouted() }):
		c.Why = "The name leads to none of these instances. The list of instances says why."
		return c
	case len(s.candidates) == 0:
		c.Why = "No instance is healthy. The list of instances says why."
		return c
	case s.missingInDNS():
		c.A, c.MoreA, c.SRV, c.MoreSRV = []string{}, 0, []string{}, 0
		c.Why = fmt.Sprintf("The checks pass, but this agent's DNS has no record for %s (%s). The name may be no "+
			"valid DNS name, or ACLs hide the service from the agent's DNS token.", s.Name, s.SRV.Status)
		return c
	case len(v.a) == 0:
		c.Why = strings.Join(withheld, " ")
		if len(v.srv) > 0 {
			c.Why += " SRV records have the published port, and work."
		}
		return c
	case len(stray) > 0:
		c.Why = fmt.Sprintf("DNS returns a loopback address for %s, which leads the client to itself. Register an "+
			"address of the host that others can reach (-advertise).", s.names(entries(stray)))
	case len(where(v.a, func(t target) bool { return !t.Blocked })) == 0:
		c.Why = fmt.Sprintf("DNS returns the container's own address for %s, and Docker isolates its networks "+
			"from each other. Attach the client to that network (docker network connect), or %s.",
			s.names(entries(v.a)), s.remedy(v.a[0]))
	case s.proxied:
		s.chooseProxyPort(v, &c)
	default:
		s.choosePort(v, &c)
	}
	c.Warnings = slices.Concat(c.Warnings, withheld, s.caveats(v), s.familyWarning(v))
	return c
}

// missingInDNS reports whether the agent's DNS has no record, although this host should get some.
func (s *service) missingInDNS() bool {
	return s.SRV != nil && len(s.SRV.Answers) == 0 && len(judged(s.choose("", true), choice.Chosen)) > 0
}

// withheld returns the cause and the remedy for each reason for which A records omit an address.
func (s *service) withheld(v *view) (texts []string) {
	withheld := judged(v.all, choice.Withheld)
	advice := func(t target) string { return fmt.Sprintf("the address %s. To reach it, %s.", t.Withheld, s.remedy(t)) }
	cases, _ := first(distinct(withheld, advice), maxRecords)
	for _, text := range cases {
		those := entries(where(withheld, func(t target) bool { return advice(t) == text }))
		texts = append(texts, "DNS withholds "+s.names(those)+": "+text)
	}
	return texts
}

// caveats names the instances that A records omit because the client cannot use them, and those that it can use only
// if the network allows it.
func (s *service) caveats(v *view) (texts []string) {
	add := func(list []target, format string) {
		if len(list) > 0 {
			texts = append(texts, fmt.Sprintf(format, s.names(entries(list))))
		}
	}
	add(where(judged(v.all, choice.Unreachable), func(t target) bool { return t.Blocked }),
		"No request goes to %s: Docker isolates its networks from each other.")
	offLink := func(t target) bool { return !t.Shared && s.closeness(t.Address) == 0 }
	add(where(v.a, func(t target) bool { return t.entry.Node.Name != s.Node && t.ownAddress() && offLink(t) }),
		"DNS returns the container's own address for %s. That works only in a routed, macvlan or ipvlan network.")
	return texts
}

// projectNote names the Compose projects in which the short name means another application.
func (s *service) projectNote() []string {
	short, _, _ := strings.Cut(s.Name, ".service.")
	others := slices.DeleteFunc(slices.Clone(s.Projects), func(project string) bool {
		own := short + "." + strings.ReplaceAll(project, "_", "-") + ".project"
		return slices.ContainsFunc(s.all, func(e *berth.HealthEntry) bool { return e.Service.HasDNSName(own) })
	})
	if len(others) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("In the Compose project %s, the short name %s is the project's own: use %s there. "+
		"While that container is not running, %[2]s fails, unless `berth doctor` warns that it can lead to another "+
		"application. After removing %[2]s from the project, recreate its other containers.",
		enumerate(first(others, 3)), short, s.Name)}
}

// SharedName says that the instances of one service are of different Compose projects, or returns "". That can be meant.
func SharedName(entries []*berth.HealthEntry) string {
	var projects []string
	for _, e := range entries {
		for name := range e.Service.DNSNames() {
			if inProject, ok := strings.CutSuffix(name, ".project"); ok {
				projects = append(projects, inProject[strings.LastIndex(inProject, ".")+1:])
			}
		}
	}
	if projects = slices.Compact(slices.Sorted(slices.Values(projects))); len(projects) < 2 {
		return ""
	}
	return fmt.Sprintf("The instances of %s are of different Compose projects, %s, so a client may reach any of them.",
		entries[0].Service.Name, enumerate(first(projects, 3)))
}

// names lists a few instances for a sentence. Those of other hosts are given with their host.
func (s *service) names(list []*berth.HealthEntry) string {
	names, more := first(distinct(list, func(e *berth.HealthEntry) string {
		if e.Node.Name == s.Node {
			return instanceName(e.Service)
		}
		return instanceName(e.Service) + " on " + e.Node.Name
	}), 3)
	return enumerate(names, more)
}

// enumerate returns "a, b and c", or "a, b, c and 2 more".
func enumerate(words []string, more int) string {
	if more > 0 {
		words = append(slices.Clone(words), fmt.Sprintf("%d more", more))
	}
	if n := len(words); n > 1 {
		return strings.Join(words[:n-1], ", ") + " and " + words[n-1]
	}
	return strings.Join(words, "")
}

// first returns at most n elements, and how many it has left out.
func first[T any](list []T, n int) (_ []T, more int) {
	n = min(n, len(list))
	return list[:n], len(list) - n
}

func address(t target) string { return t.Address }

func entries(list []target) []*berth.HealthEntry {
	return distinct(list, func(t target) *berth.HealthEntry { return t.entry })
}
