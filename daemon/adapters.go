package daemon

import (
	"context"
	"slices"
	"time"

	"berth"
	"berth/daemon/internal/agenttoken"
	"berth/internal/acl"
	"berth/internal/choice"
	"berth/internal/problems"
	"berth/store"
	"berth/store/member"
	"berth/store/state"
)

// situation returns what this agent's DNS chooses a service's instances from.
func (d *daemon) situation(ctx context.Context, service string) choice.Situation {
	return d.dns.Situation(ctx, service, d.view.Whole().Service(service))
}

// hiddenMachine names the machine of the site that a service's short name hides, or returns "".
func (d *daemon) hiddenMachine(ctx context.Context, service string) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // `berth explain` waits for it
	defer cancel()
	if name := problems.HiddenName(ctx, d.dns, service); name != "" {
		return name
	}
	return d.dns.ShadowedMachine(ctx, service)
}

// monitored is problems.Cluster.
type monitored struct {
	*store.Store
	daemon *daemon
}

func (m monitored) Unheard() []string { return store.LiveOf(m.Store).Unheard() }

func (m monitored) HasRoster() bool {
	return slices.ContainsFunc(m.Members(false), member.EnforcesCertificates)
}

func (m monitored) Accepts(ctx context.Context, node string) bool {
	return store.LiveOf(m.Store).Accepts(ctx, node)
}

// failoversWait bounds the wait for other datacenters, however many services need them.
const failoversWait = time.Second

func (m monitored) Choices(ctx context.Context) (choice.Rules, map[string]choice.Situation) {
	ctx, cancel := context.WithTimeout(ctx, failoversWait)
	defer cancel()
	all := map[string]choice.Situation{}
	for service := range m.View().Failovers() {
		all[service] = m.daemon.situation(ctx, service)
	}
	return m.daemon.situation(ctx, "").Rules, all
}

// failoverSource gives the API the failovers, and the instances as this agent's DNS sees them.
type failoverSource struct {
	store.Queries
	d *daemon // its DNS is made after the API
}

// Instances returns all instances of a service in a datacenter.
func (f failoverSource) Instances(ctx context.Context, dc, service string) ([]*berth.HealthEntry, error) {
	if dc != f.d.cfg.Node.Datacenter {
		return f.d.view.Remote().Service(ctx, dc, service)
	}
	return f.d.view.Readable().Service(service), nil
}

func (f failoverSource) LastKnown(service string, datacenters []string) choice.Situation {
	noWait, cancel := context.WithCancel(context.Background())
	cancel()
	s := f.d.dns.Situation(noWait, service, f.d.view.Readable().Service(service))
	known := map[string][]*berth.HealthEntry{}
	for _, standby := range s.Standbys {
		known[standby.Datacenter] = standby.Entries
	}
	s.Standbys = nil
	for _, dc := range datacenters {
		s.Standbys = append(s.Standbys, choice.Standby{Datacenter: dc, Entries: known[dc]})
	}
	return s
}

func (f failoverSource) Datacenters() []string { return f.d.store.Datacenters() }

// certificates adds the one token that the store does not know.
type certificates struct {
	store.Certificates
	agent *daemon
}

func (c certificates) RightsOfHash(ctx context.Context, hash string) (*acl.Rights, error) {
	d := c.agent
	if own := d.tokens.Get(agenttoken.Recovery); own != "" && acl.Hash(own) == hash && d.store.ACLMode() != berth.ACLOff {
		return acl.ForRecovery(d.cfg.Node.Name), nil
	}
	return c.Certificates.RightsOfHash(ctx, hash)
}

// comparedCatalog is agent.Catalog. It shows the reporter what anti-entropy is about to remove.
type comparedCatalog struct {
	*store.Store
	daemon *daemon // its reporter is made after the agent
}

func (c comparedCatalog) NodeState(ctx context.Context, node string) (*berth.NodeServices, error) {
	remote, err := c.Store.NodeState(ctx, node)
	if err == nil {
		c.daemon.reporter.FindLost(remote.Services)
	}
	return remote, err
}

// reported is hostreport.Store.
type reported struct{ *store.Store }

func (r reported) Catalog() state.View { return r.View().View }

func (r reported) Unreachable() []string {
	hosts, _ := store.LiveOf(r.Store).Hosts()
	return hosts.Unreachable
}
