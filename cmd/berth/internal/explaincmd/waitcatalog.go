package explaincmd

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/choice"
	"berth/internal/client"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
	"berth/internal/text/servicename"
)

// errHidden says that ACLs have filtered a response, so that it proves nothing.
var errHidden = errors.New("ACLs hide the service")

var errOtherDomain = errors.New("not in the catalog's domain")

// catalogLook is one look at the agent's own copy of the catalog, from which its DNS answers.
type catalogLook struct {
	*subject
	e           *cli.Env
	node        string // the agent's
	datacenter  string // "": the agent's
	onlyPassing bool
	peers       map[*berth.HealthEntry][]*berth.HealthEntry // the list that had it, under whichever spelling
	assessed    map[*berth.HealthEntry]choice.Assessment
	services    map[string][]*berth.HealthEntry
	answers     map[string]berth.Resolution // by service
	failovers   inventory.FailoverList
	reports     []berth.ContainerReport // of this host, once localContainers has read them
	judged      []string                // the instances whose faults a local container reports
	leftAlone   []string                // the names that keep the address that they have elsewhere
	notes       []string                // on healthy instances whose name is not proven
}

func newCatalogLook(e *cli.Env, s *subject) *catalogLook {
	return &catalogLook{
		subject: s, e: e, services: map[string][]*berth.HealthEntry{}, answers: map[string]berth.Resolution{},
		assessed: map[*berth.HealthEntry]choice.Assessment{}, peers: map[*berth.HealthEntry][]*berth.HealthEntry{},
		failovers: inventory.Failovers(e),
	}
}

// catalog returns the calls that read the agent's own copy, or the catalog of the name's datacenter.
func (l *catalogLook) catalog() client.Catalog { return l.e.Agent.Stale().In(l.datacenter).Catalog() }

// readAgent reads the agent's configuration, which says what the domain of the name means.
func (l *catalogLook) readAgent() error {
	self, err := l.e.Agent.Agent().Self(l.e.Ctx)
	if err != nil {
		return err
	}
	domain := strings.ToLower(strings.TrimSuffix(cmp.Or(self.DebugConfig.DNSDomain, "consul"), "."))
	l.domain = cmp.Or(l.domain, domain)
	dc, ok := datacenterIn(l.domain, domain, self.DebugConfig.DNSAltDomain)
	if !ok {
		return fmt.Errorf("%s.service.%s is %w: write %[1]s.service.%[4]s", l.name, l.domain, errOtherDomain, domain)
	}
	if !strings.EqualFold(dc, self.Config.Datacenter) {
		l.datacenter = dc
	}
	l.node, l.onlyPassing = self.Config.NodeName, self.DebugConfig.DNSOnlyPassing
	return nil
}

func (c *waitCommand) lookInCatalog(e *cli.Env) (seen sighting, err error) {
	l := newCatalogLook(e, &c.subject)
	if err := l.readAgent(); err != nil {
		return seen, err
	}
	entries, err := l.instances(c.name)
	if err != nil {
		return seen, err
	}
	if !c.serviceOnly {
		if seen.local, err = l.localContainers(len(entries) > 0); err != nil {
			return seen, err
		}
	}
	if len(entries) == 0 && len(seen.local) == 0 {
		if entries, err = l.byOtherNames(); err != nil {
			return seen, err
		}
	}
	if len(entries) == 0 && len(seen.local) == 0 && !c.serviceOnly && strings.Contains(c.name, ".") {
		if entries, err = l.byHostName(); err != nil {
			return seen, err
		}
	}
	seen.repeated = l.judged
	if seen.service, err = l.candidates(entries); err == nil && !c.serviceOnly && len(seen.local) == 0 {
		seen.unserved = l.unserved(entries)
	}
	seen.look, seen.leftAlone = l, l.leftAlone
	for _, instances := range l.services {
		if shared := serviceurl.SharedName(instances); shared != "" {
			l.notes = append(l.notes, shared)
		}
	}
	seen.notes = slices.Compact(slices.Sorted(slices.Values(l.notes)))
	return seen, err
}

// unserved returns this host's running containers that ask for the service, unless one of its instances here is healthy.
func (l *catalogLook) unserved(entries []*berth.HealthEntry) (names []string) {
	for _, x := range entries {
		if x.Node.Name != l.node {
			continue
		}
		if faults, _ := l.faults(x); len(faults) == 0 { // candidates has had no error
			return nil
		}
	}
	for _, r := range l.reports {
		if r.State == "running" && !r.OnPurpose && inventory.Claims(r, l.name) {
			names = append(names, r.Name)
		}
	}
	return names
}

// otherName is the name in DNS of an instance's service, if the argument is not that service.
func (l *catalogLook) otherName(x *berth.HealthEntry) []string {
	if s := x.Service; strings.EqualFold(s.Name, l.name) || servicename.Matches(s, l.name) || l.isHostOf(s) {
		return nil
	}
	return []string{l.nameInDNS(x)}
}

func (l *catalogLook) hostName() string {
	return strings.ToLower(strings.TrimSuffix(l.name, ".")) + "."
}

func (l *catalogLook) isHostOf(s *berth.ServiceInstance) bool { return s.HasDNSName(l.hostName()) }

// byHostName finds the instances that have the name in SERVICE_HOSTS, or in their definition's hosts.
func (l *catalogLook) byHostName() ([]*berth.HealthEntry, error) {
	services, err := l.catalog().Services(l.e.Ctx, inventory.HoldersOf(l.hostName()))
	if err != nil || len(services) == 0 {
		return nil, err
	}
	list, err := l.instances(slices.Min(slices.Collect(maps.Keys(services)))) // a name has one owner
	return having(list, l.isHostOf), err
}

func (l *catalogLook) nameInDNS(x *berth.HealthEntry) string {
	if serviceurl.IsHostName(x) {
		return x.Service.Name
	}
	return x.Service.Name + ".service." + l.domain
}

// datacenterIn reads "DOMAIN", "DATACENTER.DOMAIN" or "DATACENTER.dc.DOMAIN".
func datacenterIn(suffix string, domains ...string) (dc string, ok bool) {
	for _, domain := range domains {
		rest, found := strings.CutSuffix("."+suffix, "."+strings.ToLower(strings.TrimSuffix(domain, ".")))
		dc = strings.TrimPrefix(strings.TrimSuffix(rest, ".dc"), ".")
		if found && domain != "" && !strings.Contains(dc, ".") {
			return dc, true
		}
	}
	return "", false
}

// instances returns all instances of a service.
func (l *catalogLook) instances(service string) ([]*berth.HealthEntry, error) {
	list, known := l.services[service]
	if known {
		return list, nil
	}
	filtered := l.e.HoldFilterWarning()
	defer func() { l.e.Agent.Warn = nil }()
	list, err := l.e.Agent.Stale().In(l.datacenter).Health().Service(l.e.Ctx, service, client.CatalogQuery{})
	if err != nil {
		return nil, err
	}
	if len(list) == 0 && (*filtered || l.e.Agent.Hidden.Load()) {
		return nil, errHidden
	}
	l.services[service] = list
	for _, x := range list {
		l.peers[x] = list
	}
	return list, nil
}

// byOtherNames finds instances by the alias of their service, or by their container on any host.
func (l *catalogLook) byOtherNames() (found []*berth.HealthEntry, err error) {
	name := strings.ToLower(strings.ReplaceAll(l.name, "_", "-"))
	filter := fmt.Sprintf("ServiceName == %s or ServiceMeta[%q] matches %s or ServiceMeta[%q] matches %s",
		client.Quote(name), berth.MetaNames, client.Quote(regexp.QuoteMeta(name)),
		berth.MetaContainer, client.Quote("^"+regexp.QuoteMeta(name[:min(12, len(name))])))
	services, err := l.catalog().Services(l.e.Ctx, client.CatalogQuery{Filter: filter})
	if err != nil {
		return nil, err
	}
	for _, service := range slices.Sorted(maps.Keys(services)) {
		list, err := l.instances(service)
		if err != nil {
			return nil, err
		}
		before := len(found)
		for _, x := range list {
			s := x.Service
			container := s.HasDNSName(name+".container") || s.HasDNSName(name+".project") ||
				inventory.IsIDOf(name[:min(12, len(name))], s.Meta[berth.MetaContainer])
			if s.Name == name || servicename.Matches(s, name) || container && !l.serviceOnly {
				found = append(found, x)
			}
		}
		if len(found) == before { // its name is only similar, so its problems are not to be told
			delete(l.services, service)
		}
	}
	return found, nil
}

// candidates judges instances. The ports of one container are one candidate if they belong to
// different services: then the name was the container's.
func (l *catalogLook) candidates(entries []*berth.HealthEntry) (list []candidate, err error) {
	several := slices.ContainsFunc(entries, func(x *berth.HealthEntry) bool {
		return !strings.EqualFold(x.Service.Name, entries[0].Service.Name)
	})
	index := map[string]int{} // by container
	for _, x := range entries {
		faults, err := l.faults(x)
		if err != nil {
			return nil, err
		}
		id := x.Service.Meta[berth.MetaContainer]
		if i, known := index[id]; known && several && id != "" {
			list[i].faults = append(list[i].faults, faults...)
			list[i].inDNS = append(list[i].inDNS, l.otherName(x)...)
			continue
		}
		index[id] = len(list)
		list = append(list, candidate{name: inventory.Shown(l.e, x), faults: faults, inDNS: l.otherName(x)})
	}
	return list, nil
}

// assess returns what DNS does with an instance.
func (l *catalogLook) assess(x *berth.HealthEntry) (_ choice.Assessment, err error) {
	if a, known := l.assessed[x]; known {
		return a, nil
	}
	var rules choice.Rules
	all := l.peers[x]
	if l.datacenter == "" && slices.ContainsFunc(all, func(o *berth.HealthEntry) bool { return o.Node.Name != l.node }) {
		rules, err = inventory.Rules(l.e, all) // for the failed hosts
	}
	rules.OnlyPassing = l.onlyPassing
	for i, a := range rules.Assess(all) {
		l.assessed[all[i]] = a
	}
	return l.assessed[x], err
}

// faults says why an instance is not healthy in DNS. One that DNS only holds is not.
func (l *catalogLook) faults(x *berth.HealthEntry) (faults []string, err error) {
	a, err := l.assess(x)
	if err != nil || a.State != choice.Up {
		return []string{a.Reason}, err
	}
	if l.engine.ended(l.e.Ctx, x.Service) {
		return []string{"it belongs to an earlier run of its container"}, nil
	}
	if _, overlay := x.Service.TaggedAddresses[berth.OverlayTag]; overlay {
		return nil, nil // DNS gives it only to the overlay's containers, and this command asks as the host
	}
	service := x.Service.Name
	if a.Outdone && !a.Lapsed {
		return []string{"its proxy has not served " + service + ": " + a.Unproven}, nil
	}
	if a.Verdict == choice.FewerPaths {
		return []string{service + " leads to another host, which serves more of its paths"}, nil
	}
	r, err := l.answer(x)
	if err != nil {
		return nil, err
	}
	if len(r.Answers) == 0 {
		return []string{fmt.Sprintf("its checks pass, but DNS has no record for %s (%s); `berth explain %s` says why",
			r.Name, r.Status, plain.Operand(service))}, nil
	}
	switch why := inventory.WhyLeftAlone(l.e, r, service, l.services[service], l.failovers); {
	case why == "" && a.Lapsed:
		return []string{"its proxy no longer serves " + service + ": " + a.Unproven}, nil
	case why != "" && a.Unproven != "":
		l.leftAlone = append(l.leftAlone, service)
		l.notes = append(l.notes, service+" is left alone, and resolves as it did without its label: "+a.Unproven)
	case why != "":
		l.leftAlone = append(l.leftAlone, service)
		l.notes = append(l.notes, service+" is left alone: "+why)
	case a.Unproven != "":
		l.notes = append(l.notes, "a route of "+service+" is not proven: "+a.Unproven)
	case a.Verdict != choice.Chosen: // it is as ready as it can be, so scripts go on
		l.notes = append(l.notes, "DNS omits "+inventory.Shown(l.e, x)+" from "+service+": "+a.Reason)
	}
	return nil, nil
}

// answer returns what DNS has for the service of an instance.
func (l *catalogLook) answer(x *berth.HealthEntry) (r berth.Resolution, err error) {
	r, known := l.answers[x.Service.Name]
	switch {
	case known:
	case serviceurl.IsHostName(x): // an upstream may have the name
		r, err = inventory.Resolve(l.e, x.Service.Name)
	default:
		r, err = l.e.Agent.Agent().Resolve(l.e.Ctx, "", l.nameInDNS(x), "SRV")
	}
	if err == nil {
		l.answers[x.Service.Name] = r
	}
	return r, err
}

// findLocal returns the containers of the agent's host that the name means, and the agent's reports of all.
func (l *catalogLook) findLocal() (found []localContainer, reports []berth.ContainerReport, err error) {
	reports, err = l.e.Agent.Agent().Containers(l.e.Ctx, client.ContainerQuery{})
	if client.HasStatus(err, http.StatusNotFound) { // the agent registers no containers
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	if l.engine == nil {
		reports = l.withExcluded(reports, l.name)
		return reportedContainers(reports, l.name), reports, nil
	}
	if found, err = l.engine.find(l.e.Ctx, l.name); err != nil {
		return nil, nil, fmt.Errorf("asking Docker: %w", err)
	}
	for _, c := range found {
		reports = l.withExcluded(reports, c.id)
	}
	return found, reports, nil
}

// withExcluded adds the report of a container that the agent's constraint keeps out of its list.
func (l *catalogLook) withExcluded(reports []berth.ContainerReport, nameOrID string) []berth.ContainerReport {
	if len(reportedContainers(reports, nameOrID)) > 0 {
		return reports
	}
	more, _ := l.e.Agent.Agent().Containers(l.e.Ctx, client.ContainerQuery{Prefix: nameOrID}) // 404: there is none
	return append(reports, more...)
}

// localContainers judges the containers of the agent's host that the name means.
func (l *catalogLook) localContainers(isService bool) (list []candidate, err error) {
	found, reports, err := l.findLocal()
	if err != nil {
		return nil, err
	}
	l.reports = reports
	// Several Compose projects may have a service of this name. Those that register it under this name are meant.
	unrelated := func(c localContainer) bool {
		return slices.ContainsFunc(reports, func(r berth.ContainerReport) bool {
			return r.Container == c.id && r.State == "running" && !inventory.AsksFor(r, l.name)
		})
	}
	if meant := slices.DeleteFunc(slices.Clone(found), unrelated); isService && len(meant) > 0 {
		found = meant
	}
	for _, c := range found {
		i := slices.IndexFunc(reports, func(r berth.ContainerReport) bool { return r.Container == c.id })
		switch {
		case i >= 0 && reports[i].Reason == reasonConstraint && (isService || l.knownByOtherName()): // another agent's
		case i >= 0 && c.compose && isService && c.state == "running" && reports[i].OnPurpose &&
			reports[i].State == c.state: // an unrelated project uses the name too
		case c.state != "running":
			list = append(list, candidate{name: c.name, faults: c.whyStopped()})
		case i < 0:
			list = append(list, candidate{name: c.name,
				faults: []string{"the agent has not seen the container: run `berth health`"}})
		default:
			judged, err := l.judgeContainer(c, reports[i])
			if err != nil {
				return nil, err
			}
			list = append(list, judged)
		}
	}
	return list, nil
}

func (l *catalogLook) knownByOtherName() bool {
	found, _ := l.byOtherNames() // after an error, the next poll asks again
	return len(found) > 0
}

// reportedContainers is waitEngine.find for a user without access to Docker.
func reportedContainers(reports []berth.ContainerReport, name string) (found []localContainer) {
	matches, compose := inventory.MatchContainers(reports, name)
	for _, r := range matches {
		found = append(found, localContainer{id: r.Container, name: r.Name, state: r.State, compose: compose})
	}
	return found
}

// isFinal reports whether a container is not registered because of how it was created.
func isFinal(r berth.ContainerReport) bool {
	if r.Reason == "explicit-no-name" { // unless the engine has yet to show a Swarm service's labels
		return located{ContainerReport: r}.furtherDetail() == ""
	}
	return slices.Contains([]string{"ignored-by-key", "loopback-only", "bad-id", "name-not-allowed", "too-much"}, r.Reason)
}

// judgeContainer finds out whether all instances of a container's present run are healthy in DNS.
func (l *catalogLook) judgeContainer(c localContainer, r berth.ContainerReport) (out candidate, err error) {
	out.name = c.name
	registered, named := false, false
	for _, p := range r.Ports {
		if p.ServiceID == "" || p.Reason != "" {
			continue
		}
		registered = true
		entries, err := l.instances(p.Service)
		if err != nil {
			return out, err
		}
		i := slices.IndexFunc(entries, func(x *berth.HealthEntry) bool {
			meta := x.Service.Meta
			return x.Service.ID == p.ServiceID && inventory.IsIDOf(meta[berth.MetaContainer], c.id) &&
				(c.started == "" || c.started == meta[berth.MetaStarted])
		})
		if i < 0 {
			out.faults = append(out.faults, "the catalog does not have "+p.ServiceID+" yet: run `berth health`")
			continue
		}
		faults, err := l.faults(entries[i])
		if err != nil {
			return out, err
		}
		other := l.otherName(entries[i])
		named = named || other == nil
		out.faults, out.inDNS = append(out.faults, faults...), append(out.inDNS, other...)
		l.judged = append(l.judged, inventory.Shown(l.e, entries[i]))
	}
	if !registered {
		out.faults, out.final = []string{notRegistered(r)}, isFinal(r)
	}
	if named {
		out.inDNS = nil
	}
	return out, nil
}

// notRegistered is the gist of what `berth explain` says of a container that lacks an instance.
func notRegistered(r berth.ContainerReport) string {
	advice, detail := r.Advice, r.Detail
	if advice.Title == "" && len(r.Ports) > 0 {
		advice, detail = r.Ports[0].Advice, r.Ports[0].Detail
	}
	gist := []string{"not registered:", cmp.Or(detail, advice.Title, "no instance") + ".", advice.Remedy}
	return strings.TrimSpace(strings.Join(slices.Concat(gist, r.Misspelt, r.Unusable), " "))
}

// claimants returns the containers of all hosts that the name means, or that ask for a service of this name.
func (s *subject) claimants(e *cli.Env) (found []located) {
	for _, h := range inventory.Claimants(e, s.name) {
		for _, r := range h.Containers {
			found = append(found, located{r, h.Node})
		}
	}
	return found
}

// unregistered explains a name that the catalog does not have, by the containers of all hosts.
func (c *waitCommand) unregistered(e *cli.Env) (lines []string) {
	for _, r := range c.claimants(e) {
		why := notRegistered(r.ContainerReport)
		if i := slices.IndexFunc(r.Ports, func(p berth.PortReport) bool { return p.Reason == "" }); i >= 0 &&
			len(r.Misspelt) == 0 && !inventory.AsksFor(r.ContainerReport, c.name) {
			why = "its name in DNS is " + r.Ports[i].Service + ".service." + c.domain
		}
		lines = append(lines, r.place()+": "+why)
	}
	if len(lines) == 0 && c.serviceOnly && strings.Contains(c.name, ".") {
		return []string{"no service has this name, and the command takes no tag: name the service or a container"}
	}
	if len(lines) == 0 {
		return []string{"no service or container has this name: `berth explain` lists the containers"}
	}
	return lines
}
