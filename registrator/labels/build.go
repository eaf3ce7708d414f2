package labels

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"berth"
	"berth/internal/text/spelling"
)

// accepted is a port that gets registered, with one place where it is reached.
type accepted struct {
	port   Port
	target target
	report berth.PortReport
}

func (b *builder) build() {
	b.lifecycleKeys()
	if b.out.Reason, b.out.Detail = b.excluded(); b.out.Reason != "" {
		b.finish()
		return
	}
	ports := b.limitPorts(b.candidates())
	var list []accepted
	published := 0
	for _, p := range ports {
		rep := berth.PortReport{Port: p.String()}
		targets, reason, detail := b.targets(p)
		if reason == "" || reason == reasonLoopback || reason == ReasonHostUnknown {
			published++
		}
		if r, d := b.portExcluded(p); r != "" {
			reason, detail = r, d
		}
		if reason != "" {
			rep.Reason, rep.Detail = reason, detail
			b.out.Ports = append(b.out.Ports, rep)
			continue
		}
		for _, t := range targets {
			list = append(list, accepted{p, t, rep})
		}
	}
	if len(ports) == 0 {
		list = b.portless()
	}
	count := len(list)
	if b.keys.compat {
		count = published
	}
	if !b.ownNamesOnly || !b.c.Regular.forTraefik() { // else the one-off would join its router
		b.readLabelTags(list, count > 1)
	}
	for i := range list {
		b.addInstances(&list[i], count > 1)
	}
	b.addProxied()
	b.finish()
}

// finish completes the report.
func (b *builder) finish() {
	slices.SortStableFunc(b.out.Ports, func(x, y berth.PortReport) int {
		p, _ := ParsePort(x.Port)
		q, _ := ParsePort(y.Port)
		return p.compare(q)
	})
	b.adviseOnPorts()
	if len(b.out.Instances) == 0 && b.out.Reason == "" && len(b.out.Ports) > 0 {
		b.out.Reason, b.out.Detail = mainReason(b.out.Ports)
	}
	b.reportUnused()
	b.hintSwarm()
	b.out.Dropped, b.out.Hints, b.out.Network = b.keys.dropped, b.keys.hints, b.usedNetwork
}

// mainReason is the reason shown when no port of the container is registered. The reason of a published port comes
// first: other ports are often not meant to be reached.
func mainReason(ports []berth.PortReport) (reason, detail string) {
	differ := false
	main := ports[0]
	for _, p := range ports {
		differ = differ || p.Reason != ports[0].Reason
		if main.Reason == reasonNotPublished {
			main = p
		}
	}
	// A port without a name says nothing about why a named one is missing, unless the name may be meant for it.
	named := func(p berth.PortReport) bool {
		return p.Reason != reasonExplicit && p.Reason != reasonIgnored && (p.Reason != reasonNotPublished || p.Title != "")
	}
	if i := slices.IndexFunc(ports, named); i >= 0 && main.Reason == reasonExplicit {
		main = ports[i]
	}
	if differ && main.Detail != "" {
		return main.Reason, main.Port + ": " + main.Detail
	}
	return main.Reason, main.Detail
}

// lifecycleKeys reads the keys about the end of the container.
func (b *builder) lifecycleKeys() {
	if yes, ok := b.keys.yesNo("deregister_on_stop", b.keys.general("deregister_on_stop")); ok {
		b.out.DeregisterOnStop = &yes
	}
	if v := b.keys.general("deregister"); v != "" {
		switch v {
		case DeregisterAlways, DeregisterOnSuccess, DeregisterNever:
			b.out.Deregister = v
		default:
			b.keys.reject("deregister", v, "want always, on-success or never")
		}
	}
	if v := b.keys.general("drain"); v != "" {
		if d, err := parseDuration(v); err == nil {
			b.out.Drain = &d
		} else {
			b.keys.reject("drain", v, "want a duration")
		}
	}
}

// Labels that other programs set.
const (
	labelComposeService = "com.docker.compose.service"
	labelComposeProject = "com.docker.compose.project"
	labelComposeOneOff  = "com.docker.compose.oneoff"
	labelSwarmService   = "com.docker.swarm.service.name"
	labelSwarmTask      = "com.docker.swarm.task.id"
	labelPodmanService  = "io.podman.compose.service"
	labelPodmanProject  = "io.podman.compose.project"
	labelKubeContainer  = "io.kubernetes.container.name"
	labelKubePod        = "io.kubernetes.pod.name"
	labelNomadAlloc     = "com.hashicorp.nomad.alloc_id"
)

// excluded says why nothing of the container is registered, whatever its ports.
func (b *builder) excluded() (reason, detail string) {
	l := b.c.Labels
	named := len(b.keys.byField["name"]) > 0
	switch {
	case l[labelKubeContainer] == "POD":
		return reasonKubernetes, "sandbox of a Kubernetes pod"
	case (l[labelKubeContainer] != "" || l[labelKubePod] != "") && !b.opts.Kubernetes:
		return reasonKubernetes, "Kubernetes registers its containers itself; see the option kubernetes"
	case l[labelNomadAlloc] != "" && !named:
		return reasonNomad, "Nomad registers its allocations itself; SERVICE_NAME overrides that"
	case b.oneOffExcluded():
		return reasonOneOff, oneOffDetail
	case b.podExcluded() != "":
		return reasonPod, b.podExcluded()
	case !b.filter.Match(b.c.forConstraint()):
		return reasonConstraint, "the constraint " + b.opts.Constraint + " does not hold"
	}
	return "", ""
}

// portExcluded says which setting or option keeps p from being registered.
func (b *builder) portExcluded(p Port) (reason, detail string) {
	if st := b.keys.find(p, "ignore"); st != nil && st.value != "" {
		yes, known := spelling.YesNo(st.value)
		if b.keys.compat || !known || yes {
			return reasonIgnored, st.from()
		}
		b.keys.note(st.from() + "=" + cut(st.value, 80) + ": registered all the same; for gliderlabs/registrator any text meant yes")
	}
	if b.ownNamesOnly && b.inherited(p, "name") {
		return reasonOneOff, oneOffDetail
	}
	if why := b.keys.lostName(p); why != "" {
		return reasonTooMuch, why
	}
	if b.opts.Explicit && b.keys.value(p, "name") == "" {
		return reasonExplicit, b.whyUnnamed()
	}
	return "", ""
}

// portless returns where a container without ports is registered, if it asks for that.
func (b *builder) portless() []accepted {
	p := Port{0, "tcp"}
	if b.out.Reason, b.out.Detail = b.portExcluded(p); b.out.Reason != "" {
		return nil
	}
	yes, ok := b.keys.yesNo("portless", b.keys.general("portless"))
	if !ok {
		yes, _ = b.keys.yesNo("force_register", b.keys.general("force_register"))
	}
	if !yes {
		if b.out.Reason, b.out.Detail = b.ingressUnknown(p); b.out.Reason != "" {
			return nil
		}
		b.out.Reason = reasonNoPorts
		b.out.Detail = cmp.Or(b.noPorts, "no port is exposed or published; SERVICE_PORTLESS=true registers without one")
		return nil
	}
	ts, reason, detail := b.portlessTarget(p)
	if reason != "" {
		b.out.Reason, b.out.Detail = reason, detail
		return nil
	}
	return []accepted{{p, ts[0], berth.PortReport{Port: p.String()}}}
}

// addInstances adds the instances of one port, one for each of its names. group says that the container has more ports.
func (b *builder) addInstances(a *accepted, group bool) {
	names, from := b.names(a.port, group)
	for i, name := range names {
		rep := a.report
		rep.From = map[string]string{"name": from}
		if !b.full {
			rep.Reason, rep.Detail = b.addInstance(a, name, i, group, &rep)
		}
		if b.full {
			rep.Reason, rep.Detail = reasonTooMuch, tooMuchDetail
		}
		b.out.Ports = append(b.out.Ports, rep)
		if b.full {
			return
		}
	}
}

// addInstance adds the instance for the nth name of a port, and completes its report; or it returns why there is none.
func (b *builder) addInstance(a *accepted, name serviceName, nth int, group bool, rep *berth.PortReport) (reason, detail string) {
	if why := b.nameForbidden(name); why != "" {
		return reasonName, why
	}
	id, from, problem := b.id(a, group, cmp.Or(name.alias, name.dns), nth)
	rep.From["id"] = from
	if problem != "" {
		return reasonBadID, problem
	}
	s := Instance{port: a.port, Endpoint: a.target.endpoint, At: a.target.at, Second: a.target.second, Bindings: b.bindings(a.port)}
	s.Literal = ParseAddr(b.keys.firstOf(a.port, "ip", "address")) == s.At.IP
	def := &s.Definition
	*def = berth.ServiceDefinition{ID: id, Name: name.dns, Address: a.target.at.IP.String(), Port: a.target.at.Port.Number, TaggedAddresses: a.target.tagged()}
	ways, told := b.ways(a)
	if len(ways) > 0 {
		maps.Copy(ways, def.TaggedAddresses)
		def.TaggedAddresses = ways
	}
	b.markOverlay(def, a.target.at)
	vars := b.variables(&s, a)
	def.Tags, def.Meta, def.Weights = append(b.tags(a.port, vars), b.labels.of(a, nth, name.dns)...), b.meta(a.port, name), b.weights(a.port)
	b.addInnerPort(def, a.port)
	b.addSwarmMeta(def, a.port)
	if from != "default" && len(def.Meta) < maxMetaPairs {
		def.Meta[berth.MetaContainerName] = cut(b.c.Name, maxMetaValue)
	}
	if yes, ok := b.keys.yesNo("enable_tag_override", b.keys.value(a.port, "enable_tag_override")); ok {
		def.EnableTagOverride = yes
	}
	b.checks(&s, vars)
	b.hintReach(&s, a.target.at)
	s.UseHealth = b.usesHealth(a.port)
	for _, f := range []string{"tags", "ip", "address", "port", "network", "hosts"} {
		if st := b.keys.find(a.port, f); st != nil {
			rep.From[f] = st.from()
		}
	}
	if b.exceedsLimit(def) {
		return reasonTooMuch, tooMuchDetail
	}
	rep.ServiceID, rep.Service, rep.Tags, rep.Address = id, name.dns, def.Tags, a.target.at.String()
	rep.Names, rep.Ways = strings.Fields(def.Meta[berth.MetaNames]), told
	b.out.Instances = append(b.out.Instances, s)
	return "", ""
}

// usesHealth reports whether the HEALTHCHECK counts for p.
func (b *builder) usesHealth(p Port) bool {
	if yes, ok := b.keys.yesNo("check_docker_health", b.keys.value(p, "check_docker_health")); ok {
		return yes
	}
	return b.opts.DockerHealth == "auto"
}
