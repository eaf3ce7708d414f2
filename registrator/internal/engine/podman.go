package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/docker/docker/client"
	"github.com/docker/docker/errdefs"
)

const (
	libpodPath     = "v4.0.0/libpod"
	podmanStopping = "stopping" // a container's status during podman stop
)

// errStatus means that getJSON got a status other than 200, as behind a socket proxy.
var errStatus = errors.New("the engine refused the request")

// libpodURL is the base of Podman's own API. The Docker-compatible one does not show pods.
func libpodURL(ep endpoint) string {
	u := url.URL{Scheme: "http", Host: client.DummyHost}
	if host, err := client.ParseHostURL(ep.host); err == nil && host.Scheme == "tcp" {
		u.Host, u.Path = host.Host, host.Path
	}
	if ep.tls != nil {
		u.Scheme = "https"
	}
	return u.JoinPath(libpodPath).String()
}

func (e *Client) libpod(ctx context.Context, path string, into any) error {
	return e.getJSON(ctx, e.libpodURL, path, into)
}

func (e *Client) getJSON(ctx context.Context, base, path string, into any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+path, nil)
	if err != nil {
		return err
	}
	resp, err := e.cli.HTTPClient().Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }() // it is only read
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%w: %s: %s", errStatus, path, resp.Status)
		if resp.StatusCode < http.StatusInternalServerError {
			return errdefs.Forbidden(err)
		}
		return err
	}
	return json.NewDecoder(resp.Body).Decode(into)
}

// addPod finds the containers with which c shares the network of a pod. Those that do not run
// count too: a sidecar does not become the service while the main container is down.
func (e *Client) addPod(ctx context.Context, c *Container) error {
	var self struct {
		Pod     string
		IsInfra bool
	}
	if err := e.libpod(ctx, "/containers/"+c.ID+"/json", &self); err != nil {
		return err
	}
	shares := func(c *Container) bool { return c.Infra || strings.HasPrefix(c.Mode, "container:") }
	if c.Infra = self.IsInfra; self.Pod == "" || !shares(c) {
		return nil
	}
	c.PodID = self.Pod
	var pod struct {
		InfraContainerID string
		Containers       []struct{ ID string }
	}
	if err := e.libpod(ctx, "/pods/"+c.PodID+"/json", &pod); err != nil {
		return err
	}
	for _, member := range pod.Containers {
		if member.ID == c.ID || pod.InfraContainerID == "" {
			continue
		}
		other, err := e.inspect(ctx, member.ID)
		if errors.Is(err, ErrGone) {
			continue
		}
		if err != nil {
			return err
		}
		other.Infra, other.Inspect = member.ID == pod.InfraContainerID, nil
		if shares(other) {
			c.Pod = append(c.Pod, &other.Container)
		}
	}
	return nil
}

// ListNotStopping has the IDs of Podman's running containers, with true for those that have not been asked to stop.
func (e *Client) ListNotStopping(ctx context.Context) (map[string]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	var list []struct{ ID, State string }
	err := e.libpod(ctx, "/containers/json", &list)
	ids := make(map[string]bool, len(list))
	for _, c := range list {
		ids[c.ID] = c.State != podmanStopping
	}
	return ids, err
}

// Stopping reports whether Podman is stopping the container. Docker has no such status.
func (s *State) Stopping() bool { return s.Status == podmanStopping }
