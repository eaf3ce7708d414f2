package proxylabels

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Wakes reports whether Traefik keeps the routers of a container with these labels while it is stopped, as Sablier needs.
func Wakes(labels map[string]string) bool {
	for label, value := range labels {
		if option, ok := strings.CutPrefix(label, "traefik.docker."); ok && strings.EqualFold(option, "allownonrunning") {
			on, _ := strconv.ParseBool(value)
			return on
		}
	}
	return false
}

// sleeps reports whether Sablier or Lazytainer stops a container with these labels when it is idle.
func sleeps(labels map[string]string) bool {
	return labels["sablier.enable"] == "true" || labels["lazytainer.group"] != ""
}

var (
	scanVariable = regexp.MustCompile(`^CADDY_DOCKER_SCAN_STOPPED_CONTAINERS=(?:((?i:true|yes|1))|.+)$`)
	scanFlag     = regexp.MustCompile(`^--?scan-stopped-containers(=(?i:true|t|1))?$`)
)

// ScansStopped reports whether a container with this environment and these arguments is a caddy-docker-proxy that keeps
// the routes of stopped containers. The variable overrides the flag.
func ScansStopped(env, args []string) bool {
	for _, variable := range env {
		if m := scanVariable.FindStringSubmatch(variable); m != nil {
			return m[1] != ""
		}
	}
	return slices.ContainsFunc(args, scanFlag.MatchString)
}

// Scanned returns the route as it is on a host whose caddy-docker-proxy ScansStopped.
func (r Route) Scanned() Route {
	if slices.Contains(r.proxies, caddy) {
		r.Wakes, r.Sleeps = true, true
	}
	return r
}
