package explaincmd

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
	"berth/internal/text/servicename"
)

// maxExplained bounds the services of one name: each port of a container can be one.
const maxExplained = 8

// nameMatch is what the argument of `berth explain` stands for. The rules are those of `berth wait`.
type nameMatch struct {
	*catalogLook
	briefScreen
	containers []located
	trace      *hostTrace                  // nil unless a container has the argument as a host name
	explained  []string                    // the services
	subset     bool                        // the name may lead to only some of their instances
	complete   bool                        // the name is explained without the containers of further hosts
	hidden     bool                        // ACLs may hide a service of this name
	resolved   map[string]berth.Resolution // see askDNS
	open       []problems.Problem          // see causes
	askedOpen  bool
	section    func() // begins a section of the output
	err        error  // the first that may have left something out
}

// explainName prints the containers and the services that a name means. The brief form begins with a URL, and the full
// one ends with it.
func (c *explainCommand) explainName(e *cli.Env, arg string) int {
	s := parseSubject(arg)
	m := &nameMatch{catalogLook: newCatalogLook(e, &s), resolved: map[string]berth.Resolution{}, section: sections(e)}
	filtered := e.HoldFilterWarning()
	// A container's own name may contain ".service.".
	var gaps strings.Builder // the warnings that containers may be missing
	quiet := *e
	quiet.Stderr = &gaps
	found, _, containersErr := c.containers(&quiet, arg)
	for _, r := range found {
		if r.name() == arg || inventory.Claims(r.ContainerReport, s.name) {
			m.containers = append(m.containers, r)
		}
	}
	e.Agent.Warn = nil // each further request would repeat the warnings
	// Without agent:read the domain is not checked, but a token for the service is enough for the rest.
	domainErr := m.readAgent()
	otherDomain := errors.Is(domainErr, errOtherDomain)
	if !otherDomain {
		m.resolve()
	}
	switch {
	case !otherDomain && !strings.Contains(m.name, "."):
	case m.empty():
		m.resolveDNSName(arg)
	case otherDomain || c.fromURL || serviceurl.IsProxied(m.services[m.name]): // DNS may lead elsewhere than to this namesake
		m.traceHost(dnsName(arg))
	}
	if m.empty() && m.trace == nil && !c.fromURL { // only now is it a prefix
		m.containers = found
		if len(found) == 1 {
			m.addServicesOf(found[0])
		}
	}
	if m.empty() && !c.fromURL {
		m.addInstances(arg)
	}
	if !m.complete {
		for line := range strings.Lines(gaps.String()) {
			e.Errorf("%s", strings.TrimSuffix(line, "\n"))
		}
		if *filtered {
			warnOfHiddenContainers(e)
		}
	}
	if m.empty() && m.trace != nil {
		m.print(arg, containersErr)
		return 1
	}
	if m.empty() && otherDomain {
		m.explainDecision(arg)
		return e.Errorf("Error: %v; if the name is right, %s", domainErr, seeResolve(arg))
	}
	if m.empty() {
		return m.explainNothing(arg, containersErr)
	}
	m.print(arg, containersErr)
	return 0
}

func (m *nameMatch) print(arg string, containersErr error) {
	e := m.e
	for _, err := range []error{containersErr, m.err} {
		if err != nil && !client.HasStatus(err, http.StatusNotFound) {
			e.Errorf("Warning: the name may mean more than this: %v", plain.Line(err.Error()))
		}
	}
	var crashes []problems.Problem
	if e.Brief() {
		m.beginBriefly()
		defer m.endBriefly()
	} else {
		m.trace.print(e, m.section)
		for _, r := range m.containers {
			m.section()
			explainOne(e, r)
		}
		crashes = m.causes(problems.KindCrash)
		printCrashes(e, m.section, crashes) // scripts read the first and the last lines
	}
	if len(m.explained) == 0 && m.hidden {
		e.Errorf("Warning: %s", textHidden)
	}
	if m.subset {
		m.section()
		field(e, "Note", arg+" may lead to only some of these instances: "+seeResolve(arg)+".")
	}
	var services []explainedService
	for _, service := range m.explained[:min(len(m.explained), maxExplained)] {
		services = append(services, m.explainService(service))
	}
	result := newExplanation(m.containers, services)
	result.Host, result.Crashes, result.DNS = m.trace, crashes, m.noteDecision(arg, services)
	e.Result(result)
	all := len(m.explained)
	for _, r := range m.containers { // addServicesOf has stopped early
		all = max(all, len(r.services()))
	}
	if more := all - maxExplained; len(m.explained) > maxExplained {
		e.Errorf("Warning: %d more services are not shown; name one of them", more)
	}
}

// resolve adds the services that the name means, and the containers that do not have it as their own name.
func (m *nameMatch) resolve() {
	isService := m.addService(m.name)
	exact := slices.DeleteFunc(slices.Clone(m.containers), func(r located) bool {
		return r.name() != m.name && !inventory.IsIDOf(m.name, r.Container)
	})
	if len(exact) == 0 && !m.serviceOnly {
		exact = m.addCompose()
	}
	m.complete = isService || len(exact) > 0
	for _, r := range exact {
		m.addServicesOf(r)
	}
	if len(m.explained) > 0 {
		return
	}
	entries, err := m.byOtherNames()
	m.note(err)
	for _, x := range entries {
		m.addService(x.Service.Name)
		m.complete = m.complete || servicename.Matches(x.Service, m.name)
	}
	if len(m.explained) == 0 {
		quiet := *m.e
		quiet.Stderr = io.Discard // it has warned of the same hosts before
		m.addContainers(m.claimants(&quiet))
	}
}

func (m *nameMatch) empty() bool { return len(m.containers)+len(m.explained) == 0 }

func (m *nameMatch) addServicesOf(r located) {
	for _, service := range r.services() {
		if len(m.explained) <= maxExplained {
			m.addService(service)
		}
	}
}

// addService reports whether DNS knows the service, and if so adds it.
func (m *nameMatch) addService(name string) bool {
	entries, err := m.instances(name)
	m.note(err)
	if len(entries) > 0 && !slices.Contains(m.explained, entries[0].Service.Name) {
		m.explained = append(m.explained, entries[0].Service.Name)
		m.services[entries[0].Service.Name] = entries
	}
	return len(entries) > 0 || m.addUnlisted(name)
}

// addInstances adds the services that have an instance with this ID.
func (m *nameMatch) addInstances(id string) {
	services, err := m.catalog().Services(m.e.Ctx, client.CatalogQuery{Filter: "ServiceID == " + client.Quote(id)})
	m.note(err)
	for _, service := range slices.Sorted(maps.Keys(services)) {
		m.complete = m.addService(service) || m.complete
	}
}

// addUnlisted is addService for a service that the catalog lacks: it has failed over, or began without a leader.
func (m *nameMatch) addUnlisted(name string) bool {
	if m.datacenter != "" {
		return false
	}
	r, err := m.e.Agent.Agent().Reach(m.e.Ctx, name)
	if err != nil {
		return false
	}
	if r.Name != "" && !slices.Contains(m.explained, name) {
		m.explained = append(m.explained, name)
	}
	return r.Name != ""
}

// addCompose adds and returns the containers of this host's Compose services of that name.
func (m *nameMatch) addCompose() (found []located) {
	if _, local := m.e.Agent.LocalPort(); local && Surroundings.UseDocker(m.e) {
		m.engine = openWaitEngine(m.e)
		defer m.engine.close()
	}
	local, reports, err := m.findLocal()
	if !client.HasStatus(err, http.StatusForbidden) { // the list of all containers has warned of ACLs
		m.note(err)
	}
	for _, c := range local {
		i := slices.IndexFunc(reports, func(r berth.ContainerReport) bool { return r.Container == c.id })
		if i < 0 {
			continue
		}
		found = append(found, located{reports[i], m.node})
	}
	m.addContainers(found)
	return found
}

func (m *nameMatch) addContainers(list []located) {
	for _, r := range list {
		if !slices.ContainsFunc(m.containers, func(x located) bool { return x.Container == r.Container }) {
			m.containers = append(m.containers, r)
		}
	}
}

// note remembers an error. What else was found is still worth showing.
func (m *nameMatch) note(err error) {
	switch {
	case errors.Is(err, errHidden):
		m.hidden = true
	case m.err == nil:
		m.err = err
	}
}

const textHidden = "ACLs may hide a service of this name: that takes service:read on it, and node:read on its hosts"

// explainNothing says that nothing has the name, or why that is not known.
func (m *nameMatch) explainNothing(arg string, containersErr error) int {
	for _, err := range []error{containersErr, m.err} {
		if err != nil && !client.HasStatus(err, http.StatusNotFound) && !m.hidden {
			return explainFailed(m.e, err)
		}
	}
	m.explainDecision(arg)
	switch causes := m.whyAbsent(); {
	case len(causes) > 0 && m.e.Brief():
		m.section()
		m.e.Nothing(fmt.Sprintf("%q is not registered.", m.name))
		m.beginBriefly()
		return 1
	case len(causes) > 0:
		m.e.Nothing(fmt.Sprintf("%q is not registered.\n%s", m.name, strings.Join(causes, "\n")))
		return 1
	}
	text := fmt.Sprintf("No container %q, and no service: no host that answers knows this name or ID", m.name)
	if m.serviceOnly {
		text = fmt.Sprintf("No service %q: it has no instance, and no container asks for this name", m.name)
	}
	if strings.Contains(m.name, ".") {
		text = fmt.Sprintf("Cannot trace %q to a service or a container. %s", arg, m.whyUntraced(arg))
	}
	if meant := m.closestName(); meant != "" {
		text += fmt.Sprintf("; did you mean %q?", meant)
	}
	for _, p := range m.causes(problems.KindMisspeltLabel, problems.KindUnregistered) { // ACLs may hide the containers
		text += "\n" + inOneLine(p)
	}
	text += m.lastInstance()
	if refused := new(client.StatusError); errors.As(containersErr, &refused) && errors.Is(refused, client.ErrNoRegistrator) {
		text += "\n" + refused.Text
	}
	if m.hidden {
		text += "\n" + textHidden
	}
	m.e.Nothing(text)
	return 1
}

// closestName returns the service, or the container of the agent's host, that was probably meant.
func (m *nameMatch) closestName() string {
	// Without these responses there is just no suggestion.
	reports, _ := m.e.Agent.Agent().Containers(m.e.Ctx, client.ContainerQuery{})
	services, _ := m.catalog().Services(m.e.Ctx, client.CatalogQuery{})
	names := slices.Collect(maps.Keys(services))
	for _, r := range reports {
		names = append(names, r.Name)
	}
	return cli.ClosestOrLonger(m.name, slices.DeleteFunc(names, func(name string) bool { return name == m.name }))
}
