// Package explainer says why each port of a container is registered or not, and in which state.
package explainer

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/daemon/internal/hostclaims"
	"berth/internal/choice"
	"berth/internal/text/servicename"
	"berth/registrator/labels"
)

// Explainer adds to the registrator's report what only the agent knows: an instance may have been deregistered, its ID
// may belong to another one, and checks have results. It may be used from any goroutine.
type Explainer struct {
	Wanted interface {
		Explain(container string) []berth.ContainerReport
		Trouble() error
		Engine() string
	}
	Domain string                     // of the catalog's names
	Named  func(name string) []string // services to which a further DNS name leads, the oldest first
	Known  func(service string) bool  // the catalog has instances of the service
	Hides  func(name string) string   // why DNS does not answer a container's complete name, or ""

	Owner func(name, service string) (owner string, borrowed bool) // see hostclaims.Arbiter
	Local interface {
		Services() []*berth.ServiceInstance
		Checks() []*berth.Check
		Refusal(serviceID string) string
	}
}

func (x Explainer) Trouble() error { return x.Wanted.Trouble() }
func (x Explainer) Engine() string { return x.Wanted.Engine() }

func (x Explainer) Explain(container string) []berth.ContainerReport {
	reports := x.Wanted.Explain(container)
	services := map[string]*berth.ServiceInstance{}
	for _, s := range x.Local.Services() {
		services[s.ID] = s
	}
	checks := map[string][]*berth.Check{} // those of the node under ""
	for _, c := range x.Local.Checks() {
		checks[c.ServiceID] = append(checks[c.ServiceID], c)
	}
	for i := range reports {
		r := &reports[i]
		for j := range r.Ports {
			p := &r.Ports[j]
			switch {
			case p.Status == "" || p.Reason != "":
			case x.Local.Refusal(p.ServiceID) != "":
				p.Status, p.Reason, p.Detail = "", labels.ReasonRefused, x.Local.Refusal(p.ServiceID)
			default:
				actual(r, p, services[p.ServiceID], checks)
				x.lostNames(r, p)
				p.Names = x.fullNames(p.Names)
			}
		}
		r.Naming = x.freeName(r.Naming)
		labels.Advise(r)
	}
	return reports
}

// freeName keeps a suggested name from making a container an instance of another service unawares.
func (x Explainer) freeName(n *berth.Naming) *berth.Naming {
	if n == nil || len(n.Labels) == 0 {
		return n
	}
	_, service, _ := strings.Cut(n.Labels[0], "=")
	if !x.Known(service) {
		return n
	}
	sameProject := slices.Contains(x.Named(n.Name+"."+servicename.Label(n.Project)+".project"), service)
	if n.Qualified != nil && !sameProject {
		return x.freeName(n.Qualified)
	}
	noted := *n
	noted.Note = strings.TrimSpace("The service " + service + " exists, and this adds an instance to it. " + n.Note)
	return &noted
}

// lostNames says which DNS names of a port lead to another service, because its containers had the name first, which to a
// service that does not exist, and which are not answered.
func (x Explainer) lostNames(r *berth.ContainerReport, p *berth.PortReport) {
	for _, entry := range p.Names {
		name, service, other := strings.Cut(entry, "=")
		if !other {
			service = p.Service
		}
		holders, hint := x.Named(name), ""
		own := func(p berth.PortReport) bool { return strings.EqualFold(p.Service, holders[0]) }
		owner, borrowed := x.Owner(name, service)
		switch {
		case borrowed:
			hint = fmt.Sprintf("%s leads here until the service %s, which had the name first, returns",
				strings.TrimSuffix(name, "."), owner)
		case owner != "" && len(holders) == 0:
			hint = fmt.Sprintf("%s belongs to the service %s, and leads here if that stays away for %.0f s",
				strings.TrimSuffix(name, "."), owner, hostclaims.Grace.Seconds())
		case !strings.HasSuffix(name, ".") || len(holders) == 0:
		case x.Hides(name) != "":
			hint = fmt.Sprintf("%s does not lead here: %s", strings.TrimSuffix(name, "."), x.Hides(name))
		case !other && slices.ContainsFunc(r.Ports, own): // the container has the name, by this port or another one
		case !strings.EqualFold(holders[0], service):
			hint = fmt.Sprintf("%s leads to the service %s, which had the name first", strings.TrimSuffix(name, "."), holders[0])
		case other && !x.Known(service):
			hint = fmt.Sprintf("%s leads to the service %s, which does not exist: give the proxy's container the label SERVICE_80_NAME=%s",
				strings.TrimSuffix(name, "."), service, service)
		}
		addHint(r, hint)
	}
}

// addHint adds a hint unless it is empty, or another port has given it.
func addHint(r *berth.ContainerReport, hint string) {
	if hint != "" && !slices.Contains(r.Hints, hint) {
		r.Hints = append(r.Hints, hint)
	}
}

// fullNames makes names that people can ask for out of those in the metadata berth.MetaNames.
func (x Explainer) fullNames(names []string) (out []string) {
	for _, entry := range names {
		name, service, other := strings.Cut(entry, "=")
		if !strings.HasSuffix(name, ".") {
			name += "." + x.Domain
		}
		name = strings.TrimSuffix(name, ".")
		if other {
			name += " (leads to " + service + ")"
		}
		out = append(out, name)
	}
	return out
}

// actual corrects the report of a port that the registrator wants registered.
func actual(r *berth.ContainerReport, p *berth.PortReport, s *berth.ServiceInstance, checks map[string][]*berth.Check) {
	switch {
	case s == nil:
		p.Status, p.Reason = "", labels.ReasonDeregistered
		p.Detail = "taken out by the API or by its critical check; its check's recovery or a new start of the container registers it again"
		return
	case !strings.HasPrefix(r.Container, s.Meta[berth.MetaContainer]) || s.Meta[berth.MetaContainer] == "":
		p.Status, p.Reason = "", labels.ReasonIDTaken
		p.Detail = "the API or a configuration file registered this service ID; give one of them another ID"
		return
	}
	own := checks[p.ServiceID]
	all := append(own[:len(own):len(own)], checks[""]...)
	p.Status, p.Checks = berth.WorstStatus(all), nil
	for _, c := range all {
		if hint := maintenance(c, s); hint != "" {
			p.Status = berth.StatusMaint
			addHint(r, hint)
			continue
		}
		if c.ServiceID != "" || c.Status != berth.StatusPassing {
			p.Checks = append(p.Checks, checkLine(c))
		}
	}
	addHint(r, awaitsHealthcheck(r, own))
}

// awaitsHealthcheck says that of an instance's checks only Docker's HEALTHCHECK keeps it out of DNS; "" otherwise.
func awaitsHealthcheck(r *berth.ContainerReport, checks []*berth.Check) string {
	failing := slices.DeleteFunc(slices.Clone(checks), func(c *berth.Check) bool { return c.Status != berth.StatusCritical })
	if r.HealthInterval == 0 || len(checks) < 2 || len(failing) != 1 ||
		!strings.HasPrefix(failing[0].CheckID, berth.DockerCheckPrefix) ||
		!strings.HasPrefix(strings.TrimPrefix(failing[0].Output, berth.OutputTimedOut), r.Health) { // as at a stop or a pause
		return ""
	}
	return fmt.Sprintf("only Docker's HEALTHCHECK keeps it out of DNS: that is %s, and has an interval of %v; "+
		"to go by the label's check alone, set SERVICE_CHECK_DOCKER_HEALTH=false", r.Health, time.Duration(r.HealthInterval))
}

// maintenance says that c keeps s out of use, why and until when; "" if c is another check.
func maintenance(c *berth.Check, s *berth.ServiceInstance) string {
	if !choice.IsDrain(c) {
		return ""
	}
	what := "this host is in maintenance"
	if c.ServiceID != "" {
		what = fmt.Sprintf("the service %s (%s) is in maintenance", s.Name, s.ID)
	}
	if c.Until != 0 {
		what += " until " + time.Unix(0, c.Until).UTC().Format(time.RFC3339)
	}
	if reason := c.Reason(); reason != "" {
		what += ": " + reason
	}
	return what
}

// checkLine is a check with its status and, if the check does not pass, the first line of its output.
func checkLine(c *berth.Check) string {
	line := fmt.Sprintf("%s (%s) is %s", c.CheckID, c.Type, c.Status)
	output, _, _ := strings.Cut(strings.TrimSpace(c.Output), "\n")
	if c.Status == berth.StatusPassing || output == "" {
		return line
	}
	return line + ": " + output
}
