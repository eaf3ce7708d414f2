package reads

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/hashicorp/go-memdb"

	"berth"
	"berth/store/gossip"
	"berth/store/state"
)

// Nodes lists the nodes.
func (s *Reader) Nodes(ctx context.Context, o berth.QueryOptions) ([]*berth.Node, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (idx uint64, out []*berth.Node) {
		idx, out = r.Nodes(ws)
		if len(o.NodeMeta) > 0 {
			out = Filter(out, func(n *berth.Node) bool { return HasMeta(n.Meta, o.NodeMeta) })
		}
		out = sortNear(r, o.Near, out, func(n *berth.Node) string { return n.Name })
		return idx, out
	})
}

// Node returns a node, by its name or a prefix of its ID, with everything on it; nil if it does not exist.
func (s *Reader) Node(ctx context.Context, nameOrIDPrefix string, o berth.QueryOptions) (*berth.NodeServices, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, *berth.NodeServices) {
		return r.NodeServices(ws, nameOrIDPrefix)
	})
}

// NodePart is Node with only the instances and checks that have these IDs. It does not block.
func (s *Reader) NodePart(_ context.Context, nameOrIDPrefix string, serviceIDs, checkIDs []string) (*berth.NodeServices, error) {
	if err := s.source.Readable(false); err != nil {
		return nil, err
	}
	return s.source.State().Read().NodePart(nameOrIDPrefix, serviceIDs, checkIDs), nil
}

// InstanceChecks returns an instance, or nil, with its own checks. It does not block.
func (s *Reader) InstanceChecks(node, id string) (*berth.ServiceInstance, []*berth.Check) {
	return s.source.State().Read().InstanceChecks(node, id)
}

// Fleet returns all nodes with what is on them. With MinIndex it waits for a change after that, and returns the nodes with changes.
func (s *Reader) Fleet(ctx context.Context, o berth.QueryOptions) (berth.Fleet, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, berth.Fleet) {
		since := o.MinIndex
		if since <= s.source.State().Replaced() { // a restore undoes changes, which no index shows
			since = 0
		}
		return r.Fleet(ws, since)
	})
}

// History returns the changes of the catalog that f selects, newest first. Only servers have them.
func (s *Reader) History(ctx context.Context, f berth.HistoryFilter, o berth.QueryOptions) ([]*berth.HistoryEntry, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, []*berth.HistoryEntry) {
		return r.History(ws, f)
	})
}

// Services lists the service names, each with the union of its instances' tags.
func (s *Reader) Services(ctx context.Context, o berth.QueryOptions) (map[string][]string, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (idx uint64, out map[string][]string) {
		idx, out = r.Services(ws)
		if len(o.NodeMeta) > 0 {
			out = servicesOn(r, out, o.NodeMeta)
		}
		return idx, out
	})
}

// servicesOn returns the services with instances on nodes that have the metadata, with the tags of these instances.
func servicesOn(r *state.Reader, all map[string][]string, meta map[string]string) map[string][]string {
	out := map[string][]string{}
	for name := range all {
		_, entries := r.Service(nil, name)
		seen := map[string]bool{}
		for _, e := range entries {
			if e.Service.Name != name || !HasMeta(e.Node.Meta, meta) {
				continue
			}
			tags := out[name]
			if tags == nil {
				tags = []string{}
			}
			for _, t := range e.Service.Tags {
				if !seen[t] {
					seen[t] = true
					tags = append(tags, t)
				}
			}
			out[name] = tags
		}
	}
	return out
}

// Service returns all instances of a service, healthy or not.
func (s *Reader) Service(ctx context.Context, name string, o berth.QueryOptions) ([]*berth.HealthEntry, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (idx uint64, out []*berth.HealthEntry) {
		idx, out = r.LookupService(ws, name)
		if len(o.NodeMeta) > 0 {
			out = Filter(out, func(e *berth.HealthEntry) bool { return HasMeta(e.Node.Meta, o.NodeMeta) })
		}
		out = sortNear(r, o.Near, out, func(e *berth.HealthEntry) string { return e.Node.Name })
		return idx, out
	})
}

// NodeChecks returns the checks of a node and of all services on it.
func (s *Reader) NodeChecks(ctx context.Context, node string, o berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error) {
	return s.checks(ctx, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, []*berth.Check) { return r.NodeChecks(ws, node) })
}

// ServiceChecks lists the checks of a service's instances.
func (s *Reader) ServiceChecks(ctx context.Context, service string, o berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error) {
	return s.checks(ctx, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, []*berth.Check) { return r.ServiceChecks(ws, service) })
}

// StateChecks lists the checks with a status, or all for "any".
func (s *Reader) StateChecks(ctx context.Context, status string, o berth.QueryOptions) ([]*berth.Check, berth.QueryMeta, error) {
	return s.checks(ctx, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, []*berth.Check) { return r.StateChecks(ws, status) })
}

func (s *Reader) checks(ctx context.Context, o berth.QueryOptions, get func(memdb.WatchSet, *state.Reader) (uint64, []*berth.Check)) ([]*berth.Check, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (idx uint64, out []*berth.Check) {
		idx, out = get(ws, r)
		if len(o.NodeMeta) > 0 {
			idx = max(idx, r.AnyNode(ws))
			out = Filter(out, func(c *berth.Check) bool {
				_, n := r.Node(nil, c.Node)
				return n != nil && HasMeta(n.Meta, o.NodeMeta)
			})
		}
		out = sortNear(r, o.Near, out, func(c *berth.Check) string { return c.Node })
		return idx, out
	})
}

// Usage counts the nodes, services and instances in the catalog.
func (s *Reader) Usage(ctx context.Context, o berth.QueryOptions) (berth.Usage, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, berth.Usage) {
		return r.Usage(ws)
	})
}

// Filter makes a new slice, since slices from the state are shared.
func Filter[T any](all []T, ok func(T) bool) []T {
	out := make([]T, 0, len(all))
	for _, x := range all {
		if ok(x) {
			out = append(out, x)
		}
	}
	return out
}

// HasMeta tells whether meta has every pair of want. A missing key differs from an empty value.
func HasMeta(meta, want map[string]string) bool {
	for k, v := range want {
		if have, ok := meta[k]; !ok || have != v {
			return false
		}
	}
	return true
}

// sortNear sorts items by their estimated round-trip time from a node. Items without an estimate come last. If the node is
// not known, the order does not change.
func sortNear[T any](r *state.Reader, near string, all []T, node func(T) string) []T {
	return SortByDistance(StoredCoordinates(r), near, all, node)
}

// Locator returns the coordinate of a node, or nil.
type Locator func(node string) *berth.Coordinate

// StoredCoordinates locates nodes by the catalog.
func StoredCoordinates(r *state.Reader) Locator {
	return func(node string) *berth.Coordinate { return CoordinateOf(r, node) }
}

// SortByDistance is sortNear with any source of coordinates.
func SortByDistance[T any](locate Locator, near string, all []T, node func(T) string) []T {
	if near == "" || len(all) < 2 {
		return all
	}
	from := locate(near)
	if from == nil {
		return all
	}
	distance := map[string]float64{}
	for _, x := range all {
		n := node(x)
		if _, ok := distance[n]; ok {
			continue
		}
		distance[n] = math.Inf(1)
		if d, ok := gossip.Distance(from, locate(n)); ok {
			distance[n] = d.Seconds()
		}
	}
	out := slices.Clone(all)
	slices.SortStableFunc(out, func(a, b T) int {
		return cmp.Compare(distance[node(a)], distance[node(b)])
	})
	return out
}

// CoordinateOf returns the coordinate that the catalog has for a node, or nil.
func CoordinateOf(r *state.Reader, node string) *berth.Coordinate {
	_, cs := r.Coordinates(nil, node)
	if len(cs) == 0 {
		return nil
	}
	return cs[0].Coord
}
