// Package deregistration makes an agent drop what a user has deregistered in the catalog.
package deregistration

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"berth"
	"berth/agent"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store"
)

// Follower makes this host's agent drop what a user has deregistered in the catalog, on any host. The node's
// row in the local copy of the catalog says that there is something; what counts is the leader's row, see
// docs/decisions/0003-deregistration.md. After any other change of the row the agent compares its services with the
// catalog, so that what was removed while this host seemed dead comes back at once.
type Follower struct {
	node   string
	log    *slog.Logger
	wake   chan struct{} // 1 slot
	local  func() (*berth.Node, bool)
	state  func(ctx context.Context, node string) (*berth.NodeServices, error)
	remove func([]berth.Forgotten)
	sync   func(full bool)
	write  func(ctx context.Context, ops []berth.CatalogOp) ([]error, error)
}

// New starts nothing. Pass Changed to the store's OnChange.
func New(node string, s *store.Store, a *agent.Agent, log *slog.Logger) *Follower {
	return &Follower{
		node: node, log: log, wake: make(chan struct{}, 1),
		local: func() (*berth.Node, bool) { return s.View().Node(node) },
		state: s.NodeState, remove: a.RemoveForgotten, sync: a.Sync, write: s.Write,
	}
}

// Changed is called after each commit and only signals.
func (d *Follower) Changed(changes []berth.Change) {
	for _, c := range changes {
		if c.All || c.Node != "" && strings.EqualFold(c.Node, d.node) {
			signal.Wake(d.wake)
			return
		}
	}
}

// Run acts on every change of the node's row until ctx ends; while the leader does not answer it tries again.
func (d *Follower) Run(ctx context.Context) error {
	pause := backoff.Backoff{Min: 200 * time.Millisecond, Max: 5 * time.Second}
	for {
		n, ok := d.local()
		if !ok || n == nil || len(n.Forgotten) == 0 {
			select {
			case <-ctx.Done():
				return nil
			case <-d.wake:
				d.sync(true)
			}
			continue
		}
		err := d.once(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			d.log.Debug("the leader cannot be asked about deregistrations, trying again", "err", err)
		} else {
			pause.Reset()
		}
		// After a success the local copy changes within moments, which wakes this loop.
		_ = backoff.SleepOr(ctx, pause.Next(), d.wake)
	}
}

// once asks the leader for deregistrations, has the agent drop those services and checks, and then removes the entries.
func (d *Follower) once(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	ns, err := d.state(ctx, d.node)
	if err != nil || ns == nil || ns.Node == nil || len(ns.Node.Forgotten) == 0 {
		return err
	}
	d.remove(ns.Node.Forgotten)
	var ops []berth.CatalogOp
	for _, g := range ns.Node.Forgotten {
		ops = append(ops, berth.CatalogOp{Deregister: &berth.Deregistration{
			Node: d.node, ServiceID: g.ServiceID, CheckID: g.CheckID, Owner: g.Owner, Forgotten: true,
		}})
	}
	_, err = d.write(ctx, ops)
	return err
}
