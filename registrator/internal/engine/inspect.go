package engine

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"

	"berth/registrator/internal/proxylabels"
	"berth/registrator/labels"
)

const (
	healthRetries  = 3                // Docker's default
	healthInterval = 30 * time.Second // likewise
	healthLogSize  = 5                // the probes that Docker shows
)

// ErrGone means that the container does not exist any more.
var ErrGone = errors.New("no such container")

// isGone reports whether err means that the container does not exist. Other errors 404 come from proxies. Podman answers
// 500 while it removes a container.
func isGone(err error) bool {
	text := strings.ToLower(err.Error())
	return errdefs.IsNotFound(err) && strings.Contains(text, "no such container") || strings.HasSuffix(text, "no such container")
}

// Inspect returns the container, or ErrGone. ref is an ID or a name.
func (e *Client) Inspect(ctx context.Context, ref string) (*Container, error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	return e.inspect(ctx, ref)
}

func (e *Client) inspect(ctx context.Context, ref string) (*Container, error) {
	in, err := e.cli.ContainerInspect(ctx, ref)
	if err != nil {
		if isGone(err) {
			return nil, ErrGone
		}
		return nil, err
	}
	c, err := toContainer(&in)
	if err != nil {
		return nil, err
	}
	c.readHealthcheck(&in)
	c.Stamps.Created, _ = time.Parse(time.RFC3339Nano, in.Created)
	c.Stamps.Started, _ = time.Parse(time.RFC3339Nano, in.State.StartedAt)
	c.Stamps.Finished, _ = time.Parse(time.RFC3339Nano, in.State.FinishedAt)
	c.Restarts, c.AutoRemove = in.RestartCount, in.HostConfig != nil && in.HostConfig.AutoRemove
	c.HasRestartPolicy = in.HostConfig != nil && !in.HostConfig.RestartPolicy.IsNone()
	if labels.IsImageID(c.Image) && in.Image != "" {
		img, err := e.cli.ImageInspect(ctx, in.Image)
		if e.transient(ctx, in.Image, err) {
			return nil, err
		}
		if len(img.RepoTags) > 0 {
			c.RepoTag = img.RepoTags[0]
		}
	}
	if err := e.dropImageProject(ctx, c, in.Image); err != nil {
		return nil, err
	}
	if err := e.addInherited(ctx, c, &in); err != nil {
		return nil, err
	}
	if c.State.Up() {
		if err := e.addRouting(ctx, c); err != nil {
			return nil, err
		}
		if err := e.addSwarm(ctx, c); err != nil {
			return nil, err
		}
	}
	if e.detail {
		c.Inspect = &in
	}
	return c, nil
}

func toContainer(in *container.InspectResponse) (*Container, error) {
	if in.ContainerJSONBase == nil || in.ID == "" || in.State == nil || in.Config == nil {
		return nil, errors.New("engine sent an incomplete container description")
	}
	c := &Container{
		Container: labels.Container{
			ID: in.ID, Name: strings.TrimPrefix(in.Name, "/"), Image: in.Config.Image, Hostname: in.Config.Hostname,
			Env: serviceVariables(in.Config.Env), Labels: in.Config.Labels, Started: in.State.StartedAt,
			Networking: labels.Networking{Wanted: map[labels.Port][]labels.Socket{}, Ports: map[labels.Port][]labels.Socket{}},
		},
		State: toState(in.State), stopSignal: in.Config.StopSignal, java: runsJava(in.Path, in.Config.Env),
	}
	c.Aliases, c.Links = dockerNames(in)
	c.ProxyEnv, c.ScansStopped = proxylabels.Variables(in.Config.Env), proxylabels.ScansStopped(in.Config.Env, in.Args)
	if in.Config.StopTimeout != nil {
		c.stopTimeout = *in.Config.StopTimeout
	}
	for p := range in.Config.ExposedPorts {
		if pp, ok := labels.ParsePort(string(p)); ok {
			c.Exposed = append(c.Exposed, pp)
		}
	}
	if in.HostConfig != nil {
		c.Mode = string(in.HostConfig.NetworkMode)
		c.DNS, c.DNSSearch = in.HostConfig.DNS, in.HostConfig.DNSSearch
		for p, bs := range in.HostConfig.PortBindings {
			if pp, ok := labels.ParsePort(string(p)); ok {
				c.Wanted[pp] = []labels.Socket{}
				for _, b := range bs {
					c.Wanted[pp] = append(c.Wanted[pp], toSocket(b.HostIP, b.HostPort, pp.Proto))
				}
			}
		}
	}
	if in.NetworkSettings != nil {
		for p, bs := range in.NetworkSettings.Ports {
			if pp, ok := labels.ParsePort(string(p)); ok {
				c.Ports[pp] = nil
				for _, b := range bs {
					if s := toSocket(b.HostIP, b.HostPort, pp.Proto); s.Port.Number > 0 {
						c.Ports[pp] = append(c.Ports[pp], s)
					} else if len(c.Wanted[pp]) == 0 { // -P in a routed network: open, without a host port
						c.Wanted[pp] = []labels.Socket{s}
					}
				}
			}
		}
		for name, ep := range in.NetworkSettings.Networks {
			if ep == nil {
				continue
			}
			c.Networks = append(c.Networks, labels.Network{Name: name, ID: ep.NetworkID, IPv4: labels.ParseAddr(ep.IPAddress),
				IPv6: labels.ParseAddr(ep.GlobalIPv6Address), Priority: ep.GwPriority,
				Gateway: labels.ParseAddr(ep.Gateway),
				Subnet:  netip.PrefixFrom(labels.ParseAddr(ep.IPAddress), ep.IPPrefixLen).Masked()})
		}
		sort.Slice(c.Networks, func(i, j int) bool { return c.Networks[i].Name < c.Networks[j].Name })
	}
	return c, nil
}

// serviceVariables are the variables that labels reads. The others may hold secrets, and are forgotten here.
func serviceVariables(env []string) []string {
	var out []string
	for _, v := range env {
		if strings.HasPrefix(v, labels.KeyPrefix) {
			out = append(out, v)
		}
	}
	return out
}

func toSocket(ip, port, proto string) labels.Socket {
	n, _ := strconv.ParseUint(port, 10, 16) // 0 for what is no port; the caller leaves it out
	return labels.Socket{IP: labels.ParseAddr(ip), Port: labels.Port{Number: int(n), Proto: proto}}
}

func toState(s *container.State) State {
	out := State{Status: s.Status, Running: s.Running, Paused: s.Paused, Restarting: s.Restarting,
		Dead: s.Dead, ExitCode: s.ExitCode, PID: s.Pid, OOMKilled: s.OOMKilled, StartError: s.Error}
	if s.Status == "running" && !s.Running { // as Podman says it from 5.6 on
		out.Status = podmanStopping
	}
	if s.Health != nil && s.Health.Status != "none" {
		out.Health = s.Health.Status
		if n := len(s.Health.Log); n > 0 && s.Health.Log[n-1] != nil {
			out.HealthOutput = s.Health.Log[n-1].Output
		}
	}
	return out
}

// readHealthcheck adds what tells more about a HEALTHCHECK than its status.
func (c *Container) readHealthcheck(in *container.InspectResponse) {
	if in.State.Health == nil {
		return
	}
	config := cmp.Or(in.Config.Healthcheck, &container.HealthConfig{})
	probes := in.State.Health.Log // it may begin with probes of an earlier run
	first := len(probes) - min(cmp.Or(max(config.Retries, 0), healthRetries), healthLogSize)
	passed := func(p *container.HealthcheckResult) bool { return p == nil || p.ExitCode == 0 }
	if first >= 0 && !slices.ContainsFunc(probes[first:], passed) {
		c.Stamps.failing = probes[first].Start
	}
	c.StartPeriod, c.ProbeInterval = config.StartPeriod, cmp.Or(config.Interval, healthInterval)
}
