package engine

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"berth/internal/dockerapi"
	"berth/registrator/labels"
)

const (
	swarmServiceID   = "com.docker.swarm.service.id"
	swarmServiceName = "com.docker.swarm.service.name"
	gatewayBridge    = "docker_gwbridge"

	// serviceTimeout is less than inspectTimeout: a manager without a quorum hangs, and still runs its tasks.
	serviceTimeout = 2 * time.Second
)

// addSwarm adds what the inspect of a container in a swarm lacks.
func (e *Client) addSwarm(ctx context.Context, c *Container) error {
	if err := e.addGatewayBridge(ctx, c); err != nil {
		return err
	}
	if c.Labels[swarmServiceID] == "" {
		return nil
	}
	c.Task = &labels.Task{Starting: c.State.Health == types.Starting}
	if e.addService(ctx, c); c.Task.Inspected {
		return nil
	}
	return e.addIngress(ctx, c)
}

// addGatewayBridge finds the addresses by which a container in an overlay talks to its host.
func (e *Client) addGatewayBridge(ctx context.Context, c *Container) error {
	if !slices.ContainsFunc(c.Networks, labels.Network.Overlay) {
		return nil
	}
	bridge, err := e.cli.NetworkInspect(ctx, gatewayBridge, network.InspectOptions{})
	if e.transient(ctx, gatewayBridge, err) {
		return err
	}
	for _, text := range []string{bridge.Containers[c.ID].IPv4Address, bridge.Containers[c.ID].IPv6Address} {
		if p, err := netip.ParsePrefix(text); err == nil {
			c.GatewayBridge = append(c.GatewayBridge, p.Addr())
		}
	}
	return nil
}

// addService adds the labels and the ingress ports of a task's service, which only a manager shows.
func (e *Client) addService(ctx context.Context, c *Container) {
	ctx, cancel := context.WithTimeout(ctx, serviceTimeout)
	defer cancel()
	// A worker logs an error for each request for a service. Engines before API 1.42 do not tell their role here.
	if p, err := e.cli.Ping(ctx); err == nil && p.SwarmStatus != nil && !p.SwarmStatus.ControlAvailable {
		return
	}
	service, _, err := e.cli.ServiceInspectWithRaw(ctx, c.Labels[swarmServiceID], swarm.ServiceInspectOptions{})
	if err != nil {
		if !strings.Contains(err.Error(), "not a swarm manager") {
			c.Task.Refusal, c.serviceLate = dockerapi.Readable(err).Error(), !dockerapi.Final(err)
		}
		return
	}
	c.Task.Inspected = true
	c.Labels, c.Task.Keys = labels.WithServiceLabels(c.Labels, service.Spec.Labels)
	for _, p := range service.Endpoint.Ports {
		if p.PublishMode != swarm.PortConfigPublishModeHost && p.PublishedPort > 0 {
			target := labels.Port{Number: int(p.TargetPort), Proto: string(p.Protocol)}
			c.Task.Ingress = append(c.Task.Ingress, labels.IngressPort{Target: target, Published: int(p.PublishedPort)})
		}
	}
}

// addIngress reads a task's ports from the load balancer of the ingress network, which a worker shows too. A service is
// there only while one of its tasks is healthy, and the protocols are not.
func (e *Client) addIngress(ctx context.Context, c *Container) error {
	i := slices.IndexFunc(c.Networks, labels.Network.RoutingMesh)
	if i < 0 {
		return nil
	}
	mesh, err := e.cli.NetworkInspect(ctx, c.Networks[i].ID, network.InspectOptions{Verbose: true})
	if e.transient(ctx, c.Networks[i].ID, err) {
		return err
	}
	for _, text := range mesh.Services[c.Labels[swarmServiceName]].Ports {
		var p labels.IngressPort
		if _, err := fmt.Sscanf(text, "Target: %d, Publish: %d", &p.Target.Number, &p.Published); err == nil {
			c.Task.Ingress = append(c.Task.Ingress, p)
		}
	}
	return nil
}

// keepTask keeps what an earlier inspect of the same run knew of the service. The engine stops telling it when the
// swarm has no leader, and while the task stops.
func (c *Container) keepTask(last *Container) {
	if c.Task == nil || last.Task == nil || c.Task.Inspected {
		return
	}
	if last.Task.Inspected || len(c.Task.Ingress) == 0 && len(last.Task.Ingress) > 0 {
		c.Task, c.Labels, c.serviceLate = last.Task, last.Labels, false
	}
}

// awaitsService reports whether another inspect will probably tell more about a task's service. Swarm adds a task to
// the load balancer a moment after its start or its first passing HEALTHCHECK, without an event.
func (c *Container) awaitsService() bool {
	return c.serviceLate || c.AwaitsIngress() && !c.Task.Starting
}
