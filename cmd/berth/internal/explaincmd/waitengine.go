package explaincmd

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	docker "github.com/docker/docker/client"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/dockerapi"
	"berth/internal/text/plain"
	"berth/registrator"
)

// waitEngine is this host's Docker. It knows of a new run of a container before the agent does.
type waitEngine struct {
	api *docker.Client
	id  string
}

// localContainer is a container of this host that the name of `berth wait` means.
type localContainer struct {
	id, name   string
	state      string // running, exited ...
	startError string
	started    string       // as in berth.MetaStarted; "": not known
	addrs      []netip.Addr // in its networks
	compose    bool         // the name is that of its Compose service
}

func (c localContainer) whyStopped() []string {
	faults := []string{"the container is " + c.state + ": " + cmp.Or(c.startError, "see `docker logs`")}
	if c.state == "paused" {
		faults = append(faults, "run `docker unpause "+plain.Operand(c.name)+"`")
	}
	return faults
}

// openWaitEngine returns nil if there is no engine, or the user may not ask it.
func openWaitEngine(e *cli.Env) *waitEngine {
	api, err := registrator.Clients(registrator.Config{Getenv: func(name string) string { return e.Getenv(name) }})()
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(e.Ctx, lookLimit)
	defer cancel()
	info, err := dockerapi.Info(ctx, api)
	if err != nil {
		_ = api.Close()
		return nil
	}
	return &waitEngine{api: api, id: info.ID}
}

func (w *waitEngine) close() {
	if w != nil {
		_ = w.api.Close()
	}
}

// find returns the container with a name or ID, or else those of a Compose service, which may be
// written SERVICE.PROJECT.
func (w *waitEngine) find(ctx context.Context, name string) ([]localContainer, error) {
	all, err := w.api.ContainerList(ctx, container.ListOptions{All: true})
	if err != nil {
		return nil, dockerapi.Readable(err)
	}
	var ids []string
	compose := true
	for _, c := range all {
		if slices.Contains(c.Names, "/"+name) || inventory.IsIDOf(name, c.ID) {
			ids, compose = []string{c.ID}, false
			break
		}
		label := func(key string) string { return c.Labels["com.docker.compose."+key] }
		if service := label("service"); !strings.EqualFold(label("oneoff"), "true") &&
			(name == service || name == service+"."+label("project")) {
			ids = append(ids, c.ID)
		}
	}
	var found []localContainer
	for _, id := range ids {
		in, err := w.api.ContainerInspect(ctx, id)
		if err != nil { // also when it was removed just now: the next look finds its successor
			return nil, dockerapi.Readable(err)
		}
		c := localContainer{
			id: id, name: strings.TrimPrefix(in.Name, "/"), compose: compose,
			state: string(in.State.Status), started: in.State.StartedAt, startError: in.State.Error,
		}
		for _, network := range in.NetworkSettings.Networks {
			for _, text := range []string{network.IPAddress, network.GlobalIPv6Address} {
				if ip, err := netip.ParseAddr(text); err == nil {
					c.addrs = append(c.addrs, ip)
				}
			}
		}
		found = append(found, c)
	}
	return found, nil
}

// ended reports whether an instance belongs to a run of a container that this engine no longer has.
func (w *waitEngine) ended(ctx context.Context, s *berth.ServiceInstance) bool {
	if w == nil || s.Meta[berth.MetaEngine] != w.id || s.Meta[berth.MetaContainer] == "" {
		return false
	}
	in, err := w.api.ContainerInspect(ctx, s.Meta[berth.MetaContainer])
	return err != nil || !in.State.Running || in.State.StartedAt != s.Meta[berth.MetaStarted]
}
