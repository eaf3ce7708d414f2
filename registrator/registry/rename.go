package registry

import (
	"context"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/client"
)

// The agent keeps maintenance and check statuses by service ID, and the default ID contains the container's name. The
// Sink makes both follow the container.

// containerOf reads the container from a value of metaOwner; "" if it has none, as in 0.2.0.
func containerOf(owner string) string {
	_, container, _ := strings.Cut(owner[strings.LastIndex(owner, "/")+1:], "-")
	return container
}

// inherits reports whether d would take over the maintenance or check statuses of another container. A passing
// status does not count if d starts with it anyway, so a handover between healthy containers needs no deregistration.
func (k *known) inherits(d *berth.ServiceDefinition) bool {
	last := containerOf(k.services[d.ID].Meta[metaOwner])
	if last == "" || last == d.Meta[berth.MetaContainer] {
		return false
	}
	for id, c := range k.checks {
		if c.ServiceID != d.ID || id == berth.DockerCheckPrefix+d.ID {
			continue
		}
		startsPassing := func(own *berth.CheckDefinition) bool { return own.ID == id && own.Status == berth.StatusPassing }
		if c.Status != berth.StatusPassing || !slices.ContainsFunc(d.Checks, startsPassing) {
			return true
		}
	}
	return false
}

// containerPort identifies an instance whatever its container's name is.
type containerPort struct{ container, port string }

// portOf returns what follows the container's name in a default service ID; "" for another ID.
func (s *Sink) portOf(id string) string {
	named, ok := strings.CutPrefix(id, s.cfg.Node+":")
	if _, port, _ := strings.Cut(named, ":"); ok {
		return port
	}
	return ""
}

func (s *Sink) containerPort(d *berth.ServiceDefinition) containerPort {
	return containerPort{d.Meta[berth.MetaContainer], s.portOf(d.ID)}
}

// formerName returns the ID under which the agent has d from before its container was renamed, or "".
func (s *Sink) formerName(d *berth.ServiceDefinition, have *known) string {
	container, port := d.Meta[berth.MetaContainer], s.portOf(d.ID)
	if port == "" || container == "" || containerOf(have.services[d.ID].Meta[metaOwner]) == container {
		return ""
	}
	for id, x := range have.services {
		if containerOf(x.Meta[metaOwner]) == container && s.portOf(id) == port && s.own(id, x.Meta) {
			return id
		}
	}
	return ""
}

// put registers r, the registration of d, with the check statuses of that container and of no other.
func (s *Sink) put(ctx context.Context, d *berth.ServiceDefinition, r registration, have *known) error {
	agent, id := s.cfg.Agent, client.Segment(d.ID)
	if have.inherits(d) {
		if err := agent.Put(ctx, "/v1/agent/service/deregister/"+id, nil, nil, nil); err != nil {
			return err
		}
	}
	former := s.formerName(d, have)
	for i, c := range d.Checks {
		if old, ok := have.checks[strings.Replace(c.ID, d.ID, former, 1)]; ok && former != "" && !c.Passive {
			r.Checks[i].Status = old.Status
		}
	}
	return client.ExplainRegistration(agent.Put(ctx, "/v1/agent/service/register", nil, r, nil))
}

// noteDrains remembers the drains of renamed containers until moveDrain succeeds. It runs before the first write of a
// comparison, because the former ID may be removed, or go to another container, before the new one is drained.
func (s *Sink) noteDrains(desired []berth.ServiceDefinition, have *known) {
	pending := map[containerPort]knownCheck{}
	for i := range desired {
		d := &desired[i]
		key := s.containerPort(d)
		if drain, ok := have.checks[berth.ServiceMaintenancePrefix+s.formerName(d, have)]; ok {
			pending[key] = drain
		} else if drain, ok := s.pendingDrains[key]; ok {
			pending[key] = drain
		}
	}
	s.pendingDrains = pending
}

// moveDrain drains d if its container was drained under its former name.
func (s *Sink) moveDrain(ctx context.Context, d *berth.ServiceDefinition) error {
	key := s.containerPort(d)
	drain, ok := s.pendingDrains[key]
	if !ok {
		return nil
	}
	query := client.Query("enable", "true", "reason", drain.Notes)
	if drain.Until != 0 {
		query.Set("for", max(time.Until(time.Unix(0, drain.Until)), time.Second).String())
	}
	err := s.cfg.Agent.Put(ctx, "/v1/agent/service/maintenance/"+client.Segment(d.ID), query, nil, nil)
	if err == nil {
		delete(s.pendingDrains, key)
	}
	return err
}
