package registrator

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"

	"berth"
	hostsockets "berth/internal/host/sockets"
	"berth/internal/proxied"
	"berth/registrator/labels"
)

// Explain reports for each container what is registered and why, or why not. container is a name, an ID or the beginning
// of one; "" means all that the constraint admits, because the others may belong to another agent on the same engine.
// Explain may be called from any goroutine.
func (r *Registrator) Explain(container string) []berth.ContainerReport {
	host := hostsockets.HostAddrs()
	r.mu.Lock()
	defer r.mu.Unlock()
	node := cmp.Or(r.state.settings.nodeAddr, r.state.settings.nodeAddr6)
	public := publicAddrs(node, host, bridgeAddrs)
	out := []berth.ContainerReport{}
	want := strings.TrimPrefix(container, "/")
	exact := false
	var known []*labels.Container
	for _, rec := range r.state.records {
		exact = exact || rec.name == want
		if rec.last != nil {
			known = append(known, &rec.last.Container)
		}
	}
	shared := labels.SharedComposeNames(known)
	for id, rec := range r.state.records {
		switch {
		case want == "" && r.excludes(rec):
		case want == "", rec.name == want, !exact && (strings.HasPrefix(id, want) || strings.HasPrefix(rec.name, want)):
			rep := r.report(rec, shared)
			if rec.last != nil && rep.Reason != labels.ReasonNotRunning && rep.Reason != ReasonConstraint {
				rep.Hints = append(rep.Hints, exposureHints(&rec.last.Networking, node, public)...)
			}
			out = append(out, rep)
		}
	}
	slices.SortFunc(out, func(a, b berth.ContainerReport) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Container, b.Container))
	})
	return out
}

func (r *Registrator) excludes(rec *record) bool {
	return rec.last != nil && !r.labels.Admits(&rec.last.Container)
}

func (r *Registrator) report(rec *record, sharedNames map[string]bool) berth.ContainerReport {
	rep := berth.ContainerReport{Container: rec.id, Name: rec.name, State: "unknown", Ports: []berth.PortReport{}}
	if c := rec.last; c != nil {
		rep.Image, rep.State, rep.Health = c.Image, c.State.Text(), c.State.Health
		rep.HealthInterval = berth.Duration(c.ProbeInterval)
	}
	switch p := rec.phase.(type) {
	case down:
		rep.Reason = labels.ReasonNotRunning
	case *unseen:
		rep.Detail = cmp.Or(p.critical(), "not inspected yet")
		rep.Ports = append(rep.Ports, storedPorts(rec.defs)...)
	default:
		s := &rec.lifetime().settings
		rep.Reason, rep.Detail, rep.Network = s.Reason, cmp.Or(s.Detail, rec.phase.critical()), s.Network
		rep.Dropped, rep.Hints = append(rep.Dropped, s.Dropped...), append(rep.Hints, s.Hints...)
		rep.Named, rep.Misspelt, rep.Meant, rep.Unusable = s.Named, s.Misspelt, s.Meant, s.Unusable
		rep.Exported, rep.PassedOver = s.Exported, s.PassedOver
		if rep.Naming = s.Naming; s.Naming != nil && sharedNames[s.Naming.Name] {
			rep.Naming = cmp.Or(s.Naming.Qualified, s.Naming)
		}
		r.portReports(rec, s.Ports, &rep)
	}
	if r.excludes(rec) && rep.Reason != ReasonConstraint { // other reasons, such as a stop, are for its own agent
		rep.Reason, rep.Detail = ReasonConstraint, ""
	}
	r.reportTrouble(rec, &rep)
	for i := range rec.defs {
		for _, ch := range rec.defs[i].AllChecks() {
			rep.Checks = append(rep.Checks, ch.ID+" ("+checkKind(ch)+")")
		}
	}
	labels.Advise(&rep)
	return rep
}

func checkKind(c *berth.CheckDefinition) string {
	if c.Type != "" {
		return c.Type
	}
	return c.Kind()
}

// reportTrouble adds the problems because of which the report may be out of date.
func (r *Registrator) reportTrouble(rec *record, rep *berth.ContainerReport) {
	add := func(s string) {
		if rep.Detail != "" {
			s = rep.Detail + "; " + s
		}
		rep.Detail = s
	}
	if !rec.flaps.delayed.IsZero() && (rep.Reason == "" || rep.Reason == labels.ReasonNotRunning) {
		rep.Reason = labels.ReasonFlapping
		add("restarts too often, registered again at " + rec.flaps.delayed.UTC().Format("15:04:05 MST"))
	}
	if rec.lastErr != nil {
		if _, ok := rec.phase.(*unseen); ok && len(rec.defs) == 0 {
			rep.Reason = labels.ReasonError
		}
		add("inspect fails, last known state is kept: " + rec.lastErr.Error())
	}
	if r.state.eng == nil && r.state.lostErr != nil {
		add("unverified, docker is not connected: " + r.state.lostErr.Error())
	}
}

// storedPorts reports the instances in docker.json, which does not contain the ports of containers.
func storedPorts(defs []berth.ServiceDefinition) []berth.PortReport {
	var out []berth.PortReport
	for i := range defs {
		d := &defs[i]
		out = append(out, berth.PortReport{Port: "-", Service: d.Name, ServiceID: d.ID, Address: net.JoinHostPort(d.Address, strconv.Itoa(d.Port)),
			Tags: d.Tags, Status: berth.StatusPassing, Detail: "as registered before the agent's start"})
	}
	return out
}

func (r *Registrator) portReports(rec *record, ports []berth.PortReport, rep *berth.ContainerReport) {
	rep.Ports = append(rep.Ports, ports...)
	byID := map[string]*berth.ServiceDefinition{}
	for i := range rec.defs {
		byID[rec.defs[i].ID] = &rec.defs[i]
	}
	for i := range rep.Ports {
		p := &rep.Ports[i]
		d := byID[p.ServiceID]
		if p.ServiceID == "" || d == nil {
			continue
		}
		if reason, detail, lost := r.state.election.Loss(rec.id, d); lost {
			p.Reason, p.Detail = reason, detail
			continue
		}
		p.Status = berth.StatusPassing
		p.Address = cmp.Or(p.Address, net.JoinHostPort(d.Address, strconv.Itoa(d.Port))) // a proxy's is not in the labels
		if why := d.Meta[proxied.MetaUnproven]; why != "" {
			p.Detail = "the name is not proven: " + why
		}
		for _, c := range d.AllChecks() {
			p.Checks = append(p.Checks, c.ID+" ("+checkKind(c)+")")
			if c.Passive && c.Status != berth.StatusPassing {
				p.Status = c.Status
				p.Detail = c.Output
			}
		}
	}
}
