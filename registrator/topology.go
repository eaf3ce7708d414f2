package registrator

import (
	"context"
	"errors"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/problems"
	"berth/registrator/internal/engine"
	"berth/registrator/internal/projects"
)

// topology is what DNS must know about the engine besides the registered containers: its bridge networks and its Compose
// projects. Both are kept in docker.json, because at boot containers send queries before the engine answers.
type topology struct {
	bridges  atomic.Pointer[berth.Bridges]
	projects projects.Index

	bridgesRefused atomic.Bool // the last response to a list of networks was an error

	news          trigger     // networksStale or members has changed
	networksStale atomic.Bool // a network was created or removed
	members       sync.Map    // IDs of containers with Compose's labels that were created or removed
}

// Bridges returns the engine's bridge networks: the same pointer until they change, and nil if they are not known. It may
// be called from any goroutine and never waits. A nil Registrator knows none.
func (r *Registrator) Bridges() *berth.Bridges {
	if r == nil {
		return nil
	}
	return r.bridges.Load()
}

// Containers' inspects cannot replace the list of networks. They show neither the driver nor --ip-range, so working
// addresses in a macvlan, an overlay or a split subnet would be withheld.
var errBridgesRefused = errors.New("docker does not list its networks, so DNS may give another host's container " +
	"address that leads to a container of this host: allow NETWORKS in the socket proxy")

// notice takes note of an event. It never waits.
func (t *topology) notice(ev engine.Event) {
	switch {
	case ev.Kind == "container" && ev.InProject() &&
		(ev.Action == "create" || ev.Action == "destroy" || ev.Action == "remove"):
		t.members.Store(ev.ID, true)
	case ev.Kind == "network" && (ev.Podman || ev.Action != "connect" && ev.Action != "disconnect"):
		t.networksStale.Store(true) // Podman 4 reports only connections
	default:
		return
	}
	t.news.fire()
}

// followTopology keeps the topology current until the connection ends. The loop's inspects tell it about containers that
// start and stop. What a socket proxy denies stays unknown.
func (w *watcher) followTopology(ctx context.Context, eng *engine.Client, info engine.Info) error {
	all := time.NewTimer(0)
	defer all.Stop()
	for {
		var err error
		select {
		case <-ctx.Done():
			return nil
		case <-all.C:
			err = errors.Join(w.listBridges(ctx, eng, info), w.listAll(ctx, eng))
			all.Reset(w.cfg.FullInspect)
		case <-w.news:
			if w.networksStale.Swap(false) {
				err = w.listBridges(ctx, eng, info)
			}
			for id := range w.members.Range {
				w.members.Delete(id)
				err = errors.Join(err, w.inspectMember(ctx, eng, id.(string)))
			}
		}
		if err != nil && ctx.Err() == nil {
			w.log.Debug("reading docker's networks and Compose projects failed", "err", err)
			all.Reset(w.cfg.Resync)
		}
		w.worked.Fire()
	}
}

func (w *watcher) listBridges(ctx context.Context, eng *engine.Client, info engine.Info) error {
	list, refused, err := eng.ListBridges(ctx)
	if err != nil {
		if refused && !w.bridgesRefused.Swap(true) {
			w.log.Warn("docker does not list its networks", "remedy", "allow NETWORKS in the socket proxy")
		}
		return err
	}
	w.bridgesRefused.Store(false)
	next := &berth.Bridges{Engine: info.ID, List: list}
	if !reflect.DeepEqual(next, w.bridges.Load()) { // a new pointer empties DNS's cache
		w.bridges.Store(next)
		w.save.fire()
	}
	return nil
}

// listAll catches up with stopped containers that were created, changed or removed without an event.
func (w *watcher) listAll(ctx context.Context, eng *engine.Client) error {
	unlisted := w.projects.All() // before the list, which lacks containers that are newer
	list, err := eng.ListAll(ctx)
	if err != nil {
		return err
	}
	statuses := allStatuses{}
	for _, c := range list {
		statuses[c.ID] = c
		if c.InProject && unlisted[c.ID] == nil && !c.Running {
			err = errors.Join(err, w.inspectMember(ctx, eng, c.ID))
		}
		delete(unlisted, c.ID)
	}
	w.send(ctx, statuses)
	for id := range unlisted {
		w.noteMember(id, nil)
	}
	return err
}

func (w *watcher) inspectMember(ctx context.Context, eng *engine.Client, id string) error {
	c, err := eng.Inspect(ctx, id)
	if err == nil || errors.Is(err, engine.ErrGone) {
		w.noteMember(id, c)
		return nil
	}
	return err
}

// noteMember tells the projects about a container; c is nil if it was removed.
func (s *shared) noteMember(id string, c *engine.Container) {
	if c == nil && s.projects.Forget(id) || c != nil && s.projects.Learn(c) {
		s.save.fire()
	}
}

// ProjectOf returns the Compose project whose container a client means by this name, or "": its own project, or one with
// which it shares a network. byDocker reports whether Docker's resolver would answer the name for that client now.
// The name is in lower case, without a final dot. ProjectOf may be called from any goroutine. A nil Registrator knows
// no projects.
func (r *Registrator) ProjectOf(client netip.Addr, name string) (project string, byDocker bool) {
	if r == nil {
		return "", false
	}
	found, known := r.addresses.m.Load(client.Unmap())
	who, _ := found.(owner)
	var networks []string
	if bridges := r.Bridges(); bridges != nil {
		ids := strings.Fields(who.networks)
		for i := range bridges.List {
			b := &bridges.List[i]
			// Queries to a published port of the agent's container come from the gateway.
			if b.Subnet.Contains(client.Unmap()) && client.Unmap() != b.Gateway || slices.ContainsFunc(ids, b.Is) {
				networks = append(networks, b.Name)
			}
		}
	}
	return r.projects.Of(name, projects.Client{Known: known, Container: who.container, Networks: networks})
}

// ProjectsWith returns the Compose projects for which a name, in lower case, is one of their own.
func (r *Registrator) ProjectsWith(name string) (found []string) { return r.projects.With(name) }

// Projects returns the Compose projects of this host, by name.
func (r *Registrator) Projects() (list []problems.ComposeProject) { return r.projects.List() }
