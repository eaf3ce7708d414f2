package engine

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/system"

	"berth/internal/host/platform"
	"berth/registrator/labels"
)

// Info is what an engine says about itself.
type Info struct {
	ID       string
	Version  string
	API      string
	Clock    time.Time // of the engine; zero: not known
	Podman   bool
	Rootless bool
	Self     *labels.Networking // of the container in which this process runs; nil: none of this engine
}

// DetachesNetwork reports whether the engine is Docker 29.5 or later on this machine. If that is rootless, it stays in
// the host's network namespace by default.
func (i Info) DetachesNetwork() bool {
	var major, minor int
	_, _ = fmt.Sscanf(i.Version, "%d.%d", &major, &minor) // an unknown version counts as old
	return platform.Linux && !i.Podman && (major > 29 || major == 29 && minor >= 5)
}

// DockerMajor is Docker's major version; 0 for Podman, or when it is not known.
func (i Info) DockerMajor() int {
	if i.Podman {
		return 0
	}
	first, _, _ := strings.Cut(i.Version, ".")
	major, _ := strconv.Atoi(first)
	return major
}

// info asks for the ID, version and clock of the engine. Some proxies deny that: then they stay empty.
func (e *Client) info(ctx context.Context) (Info, error) {
	out := Info{API: e.cli.ClientVersion()}
	if d := e.date.Load(); d > 0 {
		out.Clock = time.Unix(d, 0)
	}
	inf, err := e.fullInfo(ctx)
	switch {
	case errors.As(err, new(*url.Error)) || e.transient(ctx, "/info", err):
		return out, err
	case err == nil:
		out.ID, out.Version, out.Rootless = inf.ID, inf.ServerVersion, inf.Rootless
		if !platform.Linux && inf.OSType == "linux" {
			out.Rootless = true // a virtual machine hides its networks from the host just as a rootless engine does
		}
		if t, perr := time.Parse(time.RFC3339Nano, inf.SystemTime); perr == nil {
			out.Clock = t
		}
		for _, o := range inf.SecurityOptions {
			out.Rootless = out.Rootless || strings.Contains(o, "name=rootless")
		}
	}
	ver, err := e.cli.ServerVersion(ctx)
	if e.transient(ctx, "/version", err) {
		return out, err
	}
	if err != nil {
		return out, nil
	}
	out.Version = ver.Version
	for _, c := range ver.Components {
		out.Podman = out.Podman || strings.Contains(strings.ToLower(c.Name), "podman")
	}
	e.podman.Store(out.Podman)
	return out, nil
}

// fullInfo is /info with a field that Docker's library drops.
type fullInfo struct {
	system.Info
	Rootless bool // Podman 4.3 does not list name=rootless among its security options
}

// fullInfo replaces the library's request, and is not a second one: Podman needs seconds for each on a busy host.
func (e *Client) fullInfo(ctx context.Context) (info fullInfo, err error) {
	base := strings.TrimSuffix(e.libpodURL, libpodPath)
	err = e.getJSON(ctx, base, "v"+e.cli.ClientVersion()+"/info", &info)
	return info, err
}
