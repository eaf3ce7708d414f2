package engine

import (
	"context"
	"fmt"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
)

// Listed is a row of the container list.
type Listed struct {
	ID  string
	Key string // differs when something about the container has changed

	StartedAfter time.Time // earliest possible start, by the engine's clock; zero: not known
}

// List returns the running containers, with those that are paused or restarting.
func (e *Client) List(ctx context.Context) ([]Listed, error) {
	sums, err := e.list(ctx, container.ListOptions{})
	if err != nil {
		return nil, err
	}
	now := time.Unix(e.date.Load(), 0)
	out := make([]Listed, 0, len(sums))
	for i := range sums {
		l := toListed(&sums[i])
		if up, ok := maxUptime(sums[i].Status); ok && e.date.Load() > 0 {
			l.StartedAfter = now.Add(-up)
		}
		out = append(out, l)
	}
	return out, nil
}

func (e *Client) list(ctx context.Context, opts container.ListOptions) ([]container.Summary, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	return e.cli.ContainerList(ctx, opts)
}

// Summary is a row of the list that has stopped containers too.
type Summary struct {
	ID        string
	Running   bool
	InProject bool // it has the label of a Compose project
	Exited    bool
	ExitCode  int
}

// ListAll returns all containers, as `docker ps -a` does.
func (e *Client) ListAll(ctx context.Context) ([]Summary, error) {
	sums, err := e.list(ctx, container.ListOptions{All: true})
	out := make([]Summary, len(sums))
	for i, c := range sums {
		out[i] = Summary{ID: c.ID, Running: c.State == "running", InProject: c.Labels[composePrefix+"project"] != ""}
		_, noCode := fmt.Sscanf(c.Status, "Exited (%d)", &out[i].ExitCode)
		out[i].Exited = noCode == nil
	}
	return out, err
}

// maxUptime is the longest time that a status such as "Up 3 minutes" can mean.
func maxUptime(status string) (time.Duration, bool) {
	text, ok := strings.CutPrefix(status, "Up ")
	f := strings.Fields(text)
	if !ok || len(f) < 2 {
		return 0, false
	}
	n, err := strconv.Atoi(f[0])
	unit := f[1]
	if err != nil { // Less than a second, About a minute, About an hour
		if len(f) < 3 {
			return 0, false
		}
		n, unit = 1, f[2]
	}
	for _, u := range []struct {
		name string
		d    time.Duration
	}{{"second", time.Second}, {"minute", time.Minute}, {"hour", time.Hour}, {"day", 24 * time.Hour}, {"week", 168 * time.Hour}} {
		if strings.HasPrefix(unit, u.name) {
			return time.Duration(n+1) * u.d, true
		}
	}
	return 0, false
}

func toListed(s *container.Summary) Listed {
	name := ""
	if len(s.Names) > 0 {
		name = strings.TrimPrefix(s.Names[0], "/")
	}
	var parts []string
	for _, p := range s.Ports {
		parts = append(parts, fmt.Sprintf("%s:%d>%d/%s", p.IP, p.PublicPort, p.PrivatePort, p.Type))
	}
	if s.NetworkSettings != nil {
		for n, ep := range s.NetworkSettings.Networks {
			if ep != nil {
				parts = append(parts, n+"="+ep.IPAddress+","+ep.GlobalIPv6Address)
			}
		}
	}
	for k, v := range s.Labels {
		parts = append(parts, k+"="+v)
	}
	sort.Strings(parts)
	health := ""
	if _, after, ok := strings.Cut(s.Status, "("); ok && s.State == "running" {
		health = after
	}
	return Listed{ID: s.ID, Key: strings.Join(append([]string{s.State, name, health}, parts...), "\x00")}
}

// EachFailedRestart calls found for each stopped container that its restart policy could not start.
func (e *Client) EachFailedRestart(ctx context.Context, found func(id string)) error {
	exited := filters.NewArgs(filters.Arg("status", "exited"))
	list, err := e.list(ctx, container.ListOptions{All: true, Filters: exited})
	for _, row := range list {
		c, failure := e.Inspect(ctx, row.ID)
		switch {
		case failure == nil && c.HasRestartPolicy && c.State.StartError != "":
			found(row.ID)
		case unanswered(ctx, failure): // an error for one container is no reason to read all again
			return failure
		}
	}
	return err
}
