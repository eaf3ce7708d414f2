// Package proxylabels reads the host names that a container asks of its host's reverse proxy, and finds that proxy among
// the host's containers. It follows Traefik's Docker provider, caddy-docker-proxy and nginx-proxy.
package proxylabels

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// The proxies, as their images are called.
const (
	traefik    = "traefik"
	caddy      = "caddy-docker-proxy"
	nginxProxy = "nginx-proxy"
)

// The values of Route.Scheme.
const (
	schemeHTTPS = "https"
	schemeHTTP  = "http"
	schemeTLS   = "tls"
)

// schemes has the best first. A name often has a second route, which only redirects from HTTP.
var schemes = []string{schemeHTTPS, "", schemeHTTP, schemeTLS}

// anyPath stands for all paths of a name.
const anyPath = ""

// Route is a name that a container wants served.
type Route struct {
	Host    string   // in lower case, without a final dot; it need not be a valid name
	From    string   // the label or variable
	Scheme  string   // https, http, tls, or "" if the proxy's own configuration decides
	Port    int      // on which the proxy listens; 0: the scheme's
	Paths   []string // sorted
	Backend int      // the container's port; 0: its default

	Wakes   bool     // the proxy keeps it while the container is stopped, so that a request can start that
	Sleeps  bool     // the container is stopped when idle, so requests would keep it awake
	proxies []string // that read From

	// The caller of Read adds these.
	Networks   []string // the container's
	NeedsProof bool     // see domains.Domain
}

// Read returns one route for each name, sorted, and notes on the settings that it has left out. env is the result of Variables.
func Read(labels, env map[string]string) (routes []Route, notes []string) {
	b := &budget{skipped: map[string][]string{}}
	labels, env = b.withoutHuge("label", labels), b.withoutHuge("env", env)
	all := slices.Concat(traefikRoutes(labels, b), caddyRoutes(labels, b), nginxRoutes(env, b))
	for i := range all {
		all[i].Host = canonical(all[i].Host)
	}
	slices.SortStableFunc(all, func(a, b Route) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), slices.Index(schemes, a.Scheme)-slices.Index(schemes, b.Scheme),
			cmp.Compare(a.From, b.From))
	})
	for _, r := range all {
		if len(routes) == 0 || routes[len(routes)-1].Host != r.Host {
			r.Paths = slices.Clone(r.Paths)
			routes = append(routes, r)
			continue
		}
		best := &routes[len(routes)-1]
		best.proxies = append(best.proxies, r.proxies...)
		if r.Scheme == best.Scheme { // a redirect of all paths does not serve them
			best.Paths = append(best.Paths, r.Paths...)
		}
	}
	for i := range routes {
		routes[i].Paths, routes[i].Sleeps = canonicalPaths(routes[i].Paths), routes[i].Wakes || sleeps(labels)
	}
	return routes, b.notes()
}

// Present reports whether a container has settings for a proxy, with or without a name in them.
func Present(labels, env map[string]string) bool {
	for label := range labels {
		if strings.HasPrefix(label, "traefik.") || caddyLabel.MatchString(label) {
			return true
		}
	}
	return env["VIRTUAL_HOST"] != "" || env["VIRTUAL_HOST_MULTIPORTS"] != ""
}

func canonical(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

// canonicalPaths makes the proxies' spellings of a prefix equal, such as /api, /api/ and /api/*.
func canonicalPaths(paths []string) []string {
	for i := range paths {
		paths[i] = strings.TrimRight(paths[i], "/*")
	}
	slices.Sort(paths)
	if len(paths) == 0 || paths[0] == anyPath {
		return []string{anyPath}
	}
	return slices.Compact(paths)
}

// portNumber returns 0 for what is no port.
func portNumber(text string) int {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return 0
	}
	return int(n)
}
