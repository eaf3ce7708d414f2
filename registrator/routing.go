package registrator

import (
	"context"
	"sync"

	"github.com/docker/docker/api/types/network"

	"berth/registrator/labels"
)

const (
	gatewayModeOption = "com.docker.network.bridge.gateway_mode_"
	maxRoutings       = 256
)

// routings caches by network ID what never changes in a network's life.
type routings struct {
	mu   sync.Mutex // guards byID
	byID map[string]labels.Routing
}

func (r *routings) get(id string) (labels.Routing, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	routing, ok := r.byID[id]
	return routing, ok
}

func (r *routings) put(id string, routing labels.Routing) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byID == nil || len(r.byID) >= maxRoutings { // most of these are removed networks
		r.byID = map[string]labels.Routing{}
	}
	r.byID[id] = routing
}

// addRouting completes the networks of c.
func (e *engine) addRouting(ctx context.Context, c *inspected) error {
	for i := range c.Networks {
		n := &c.Networks[i]
		var known bool
		if n.Routing, known = e.routings.get(n.ID); known || n.ID == "" {
			continue
		}
		in, err := e.cli.NetworkInspect(ctx, n.ID, network.InspectOptions{})
		if unanswered(ctx, err) {
			return err
		}
		if err != nil {
			continue
		}
		n.Routing = labels.Routing{Driver: in.Driver, Internal: in.Internal, Ingress: in.Ingress,
			Mode4: in.Options[gatewayModeOption+"ipv4"], Mode6: in.Options[gatewayModeOption+"ipv6"]}
		if n.ID != n.Name { // Podman 4 gives the name, which a later network may have too
			e.routings.put(n.ID, n.Routing)
		}
	}
	return nil
}
