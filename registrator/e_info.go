package registrator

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

// info asks for the ID, version and clock of the engine. Some proxies deny that: then they stay empty.
func (e *engine) info(ctx context.Context) (engineInfo, error) {
	out := engineInfo{api: e.cli.ClientVersion()}
	if d := e.date.Load(); d > 0 {
		out.clock = time.Unix(d, 0)
	}
	inf, err := e.fullInfo(ctx)
	switch {
	case errors.As(err, new(*url.Error)) || e.transient(ctx, "/info", err):
		return out, err
	case err == nil:
		out.id, out.version, out.rootless = inf.ID, inf.ServerVersion, inf.Rootless
		if !platform.Linux && inf.OSType == "linux" {
			out.rootless = true // a virtual machine hides its networks from the host just as a rootless engine does
		}
		if t, perr := time.Parse(time.RFC3339Nano, inf.SystemTime); perr == nil {
			out.clock = t
		}
		for _, o := range inf.SecurityOptions {
			out.rootless = out.rootless || strings.Contains(o, "name=rootless")
		}
	}
	ver, err := e.cli.ServerVersion(ctx)
	if e.transient(ctx, "/version", err) {
		return out, err
	}
	if err != nil {
		return out, nil
	}
	out.version = ver.Version
	for _, c := range ver.Components {
		out.podman = out.podman || strings.Contains(strings.ToLower(c.Name), "podman")
	}
	e.podman.Store(out.podman)
	return out, nil
}

// engineInfo is what an engine says about itself.
type engineInfo struct {
	id       string
	version  string
	api      string
	clock    time.Time // of the engine; zero: not known
	podman   bool
	rootless bool
	self     *labels.Networking // of the container in which this process runs; nil: none of this engine
}

// detachesNetwork reports whether the engine is Docker 29.5 or later on this machine. If that is rootless, it stays in
// the host's network namespace by default.
func (i engineInfo) detachesNetwork() bool {
	var major, minor int
	_, _ = fmt.Sscanf(i.version, "%d.%d", &major, &minor) // an unknown version counts as old
	return platform.Linux && !i.podman && (major > 29 || major == 29 && minor >= 5)
}

// dockerMajor is Docker's major version; 0 for Podman, or when it is not known.
func (i engineInfo) dockerMajor() int {
	if i.podman {
		return 0
	}
	first, _, _ := strings.Cut(i.version, ".")
	major, _ := strconv.Atoi(first)
	return major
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
