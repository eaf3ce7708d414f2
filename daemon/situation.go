package daemon

import (
	"context"
	"time"

	"berth/internal/choice"
	"berth/store"
)

// situation returns what this agent's DNS chooses a service's instances from.
func (d *daemon) situation(ctx context.Context, service string) choice.Situation {
	return d.dns.Situation(ctx, service, d.view.Whole().Service(service))
}

func (d *daemon) failovers() map[string][]string { return d.store.View().Failovers() }

// monitored is problems.Cluster.
type monitored struct {
	*store.Store
	daemon *daemon
}

func (m monitored) Unheard() []string { return store.LiveOf(m.Store).Unheard() }

func (m monitored) Accepts(ctx context.Context, node string) bool {
	return store.LiveOf(m.Store).Accepts(ctx, node)
}

// failoversWait bounds the wait for other datacenters, however many services need them.
const failoversWait = time.Second

func (m monitored) Choices(ctx context.Context) (choice.Rules, map[string]choice.Situation) {
	ctx, cancel := context.WithTimeout(ctx, failoversWait)
	defer cancel()
	all := map[string]choice.Situation{}
	for service := range m.daemon.failovers() {
		all[service] = m.daemon.situation(ctx, service)
	}
	return m.daemon.situation(ctx, "").Rules, all
}
