package registrator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/docker/docker/api/types/system"
	"github.com/docker/docker/client"
	"github.com/docker/docker/errdefs"

	"berth/internal/backoff"
)

const (
	libpodPath     = "v4.0.0/libpod"
	podmanStopping = "stopping" // a container's status during podman stop
	stopPollEvery  = time.Second
	stopPollMax    = 5 * time.Second
	stopPollRest   = 20 // the pause aims at so many times as long as the list took
)

// errStatus means that getJSON got a status other than 200, as behind a socket proxy.
var errStatus = errors.New("the engine refused the request")

// libpodURL is the base of Podman's own API. The Docker-compatible one does not show pods.
func libpodURL(ep engineEndpoint) string {
	u := url.URL{Scheme: "http", Host: client.DummyHost}
	if host, err := client.ParseHostURL(ep.host); err == nil && host.Scheme == "tcp" {
		u.Host, u.Path = host.Host, host.Path
	}
	if ep.tls != nil {
		u.Scheme = "https"
	}
	return u.JoinPath(libpodPath).String()
}

func (e *engine) libpod(ctx context.Context, path string, into any) error {
	return e.getJSON(ctx, e.libpodURL, path, into)
}

// fullInfo is /info with a field that Docker's library drops.
type fullInfo struct {
	system.Info
	Rootless bool // Podman 4.3 does not list name=rootless among its security options
}

// fullInfo replaces the library's request, and is not a second one: Podman needs seconds for each on a busy host.
func (e *engine) fullInfo(ctx context.Context) (info fullInfo, err error) {
	base := strings.TrimSuffix(e.libpodURL, libpodPath)
	err = e.getJSON(ctx, base, "v"+e.cli.ClientVersion()+"/info", &info)
	return info, err
}

func (e *engine) getJSON(ctx context.Context, base, path string, into any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+path, nil)
	if err != nil {
		return err
	}
	resp, err := e.cli.HTTPClient().Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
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
func (e *engine) addPod(ctx context.Context, c *inspected) error {
	var self struct {
		Pod     string
		IsInfra bool
	}
	if err := e.libpod(ctx, "/containers/"+c.ID+"/json", &self); err != nil {
		return err
	}
	shares := func(c *inspected) bool { return c.Infra || strings.HasPrefix(c.Mode, "container:") }
	if c.Infra = self.IsInfra; self.Pod == "" || !shares(c) {
		return nil
	}
	c.pod = self.Pod
	var pod struct {
		InfraContainerID string
		Containers       []struct{ ID string }
	}
	if err := e.libpod(ctx, "/pods/"+c.pod+"/json", &pod); err != nil {
		return err
	}
	for _, member := range pod.Containers {
		if member.ID == c.ID || pod.InfraContainerID == "" {
			continue
		}
		other, err := e.inspect(ctx, member.ID)
		if errors.Is(err, errGone) {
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

// stillRunning is a message to the loop: the IDs of Podman's containers that run and do not stop.
type stillRunning map[string]bool

// pollStops looks for stopping containers: podman stop sends no event until the process has ended.
func (w *watcher) pollStops(ctx context.Context, eng *engine) error {
	for pause := stopPollEvery; backoff.Sleep(ctx, pause) == nil; {
		var list []struct{ ID, State string }
		began := time.Now()
		lctx, cancel := context.WithTimeout(ctx, listTimeout)
		err := eng.libpod(lctx, "/containers/json", &list)
		cancel()
		// The pause grows slowly, so that one slow list does not hide a whole stop.
		pause = max(stopPollEvery, min(stopPollRest*time.Since(began), pause*5/4, stopPollMax))
		if err != nil {
			w.log.Debug("podman does not list its containers, stops are seen late", "err", err)
			continue
		}
		ids := stillRunning{}
		for _, c := range list {
			ids[c.ID] = c.State != podmanStopping
		}
		w.send(ctx, ids)
	}
	return nil
}

// inspectStopping asks for an inspect of the containers in service that no longer run.
func (s *state) inspectStopping(ids stillRunning) {
	for id, rec := range s.records {
		if rec.running() && !ids[id] && rec.phase.critical() == "" && !rec.stoppingInPodman() {
			s.enqueue(id)
		}
	}
}

func (rec *record) stoppingInPodman() bool {
	return rec != nil && rec.last != nil && rec.last.state.status == podmanStopping
}
