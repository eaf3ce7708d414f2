package problems

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/internal/text/plain"
)

// Reason codes of `berth explain`.
const (
	reasonIgnored      = "ignored-by-key"
	reasonUnnamed      = "explicit-no-name"
	reasonDeregistered = "deregistered"
	reasonFlapping     = "flapping"
)

// internalPort has the reasons that are normal for one port of a container that registers another.
var internalPort = []string{"not-published", "loopback-only"}

// AddContainers adds what follows from the registrator's explanations. overdue reports whether an
// instance was deregistered because its check stayed critical. Programs written for 0.4.0 pass no dismissed warnings.
func (r *Report) AddContainers(
	node string, containers []berth.ContainerReport, overdue func(serviceID string) bool, dismissed ...DismissedWarnings,
) {
	isDismissed := slices.Concat(dismissed...).matcher()
	for i := range containers {
		c := &containers[i]
		for _, port := range c.Ports {
			switch {
			case port.Reason != "" || port.Service == "":
			case c.State == "unknown": // not inspected yet, so its labels are not known either
			case isNamed(c, port):
				r.Labelled = append(r.Labelled, port.Service)
			default:
				r.Implicit = append(r.Implicit, Unlabelled{Service: port.Service, Container: c.Name})
			}
		}
		if c.State == "running" {
			r.addProblemOf(node, *c, overdue, isDismissed)
		}
	}
	r.Labelled = sortedSet(r.Labelled)
}

// addProblemOf adds the container's first problem. A misspelling may cause the others, so it goes first until it is dismissed.
func (r *Report) addProblemOf(node string, c berth.ContainerReport, overdue func(string) bool, isDismissed func(Problem) bool) {
	complete := func(p Problem) Problem {
		p.Node, p.Container = node, c.Name
		return p.Kind.New(p, node, c.Name)
	}
	p := containerProblem(node, &c, overdue)
	if p.Kind == KindMisspeltLabel && isDismissed(complete(p)) {
		c.Misspelt = nil
		if next := containerProblem(node, &c, overdue); next.Kind != "" {
			p = next
		}
	}
	if p.Kind != "" {
		r.Problems = append(r.Problems, complete(p))
	}
}

// isNamed reports whether a port's service has its name from the container's settings. With
// several ports, the name has a suffix.
func isNamed(c *berth.ContainerReport, port berth.PortReport) bool {
	return slices.ContainsFunc(c.Named, func(name string) bool {
		return port.Service == name || strings.HasPrefix(port.Service, name+"-")
	})
}

// containerProblem returns the container's first problem, or one without a Kind.
func containerProblem(node string, c *berth.ContainerReport, overdue func(string) bool) Problem {
	for _, port := range c.Ports {
		if port.Reason == reasonDeregistered && overdue(port.ServiceID) {
			why := "the check was critical for so long that its service was deregistered"
			return Problem{Kind: KindOverdue, Service: port.Service, Why: why}
		}
	}
	labels := labelReports(slices.Concat(c.Misspelt, c.Unusable))
	service := ""
	if i := slices.IndexFunc(c.Ports, func(p berth.PortReport) bool { return p.Reason == "" }); i >= 0 {
		service = c.Ports[i].Service
	}
	if len(c.Misspelt) > 0 {
		return Problem{Kind: KindMisspeltLabel, Service: service, Services: c.Meant, Why: labels}
	}
	if why, remedy := whyUnregistered(node, c); why != "" {
		return Problem{Kind: KindUnregistered, Service: c.Named[0], Why: strings.TrimSuffix(excerpt(why)+"; "+labels, "; "), Remedy: remedy}
	}
	if labels != "" && (service != "" || c.Reason == reasonUnnamed) { // an instance that has lost its check looks healthy
		return Problem{Kind: KindIgnoredLabel, Service: service, Why: labels}
	}
	return Problem{}
}

// labelReports joins the first few reports about labels. A suggestion may be copied, so it is whole or left out.
func labelReports(reports []string) (text string) {
	const maxReport = 1024 // bytes
	for _, report := range reports {
		switch {
		case len(text) > maxExcerpt:
			return text + " …"
		case strings.HasSuffix(text, "?"):
			text += " "
		case text != "":
			text += "; "
		}
		if len(report) > maxReport {
			cause, _, _ := strings.Cut(report, " did you mean ")
			report = excerpt(cause) + " see `berth explain`"
		}
		text += plain.Line(report)
	}
	return text
}

// whyUnregistered is empty unless the container asks for a name, and lacks it by mistake.
func whyUnregistered(node string, c *berth.ContainerReport) (why, remedy string) {
	if len(c.Named) == 0 {
		return "", ""
	}
	reason, detail, advice := c.Reason, c.Detail, c.Advice
	nameIsUsed := false
	for _, port := range c.Ports {
		nameIsUsed = nameIsUsed || isNamed(c, port) || port.Reason == reasonIgnored
		if reason == "" && !port.OnPurpose && !slices.Contains(internalPort, port.Reason) {
			reason, detail, advice = port.Reason, port.Detail, port.Advice
		}
	}
	switch {
	case (reason == "" || reason == reasonUnnamed) && !nameIsUsed && len(c.Ports) > 0:
		return "the name is for none of its published ports",
			"If the name is meant for another container, set SERVICE_IGNORE=true. " +
				"Otherwise use the container's own port in SERVICE_<port>_NAME, publish it, " +
				"and create the container again."
	case reason == "", advice.OnPurpose, reason == reasonDeregistered, reason == reasonFlapping:
		return "", "" // deliberate, or part of a crash
	}
	if remedy = advice.Remedy; advice.Try != "" {
		remedy += " Try `" + advice.Try + "` on " + node + "."
	}
	if rest, repeats := strings.CutPrefix(detail, strings.ToLower(advice.Title)); repeats && advice.Title != "" {
		return advice.Title + rest, remedy
	}
	return strings.TrimSuffix(cmp.Or(advice.Title, reason)+": "+detail, ": "), remedy
}
