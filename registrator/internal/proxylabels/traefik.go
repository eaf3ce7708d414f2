package proxylabels

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// traefikRouter has the labels of one router that matter here.
type traefikRouter struct {
	protocol    string // http or tcp
	label, rule string
	service     string
	tls         bool
}

func traefikRoutes(labels map[string]string, b *budget) (routes []Route) {
	routers := map[string]*traefikRouter{}
	backends := map[[2]string]int{} // by protocol and service; a router without a service gets the container's only one
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		// Traefik ignores case, except in the first word.
		switch key := strings.SplitN(strings.ToLower(label), ".", 5); {
		case !strings.HasPrefix(label, "traefik."):
		case len(key) == 2 && key[1] == "enable":
			if enabled, _ := strconv.ParseBool(labels[label]); !enabled { // Traefik also skips a container with a bad value
				return nil
			}
		case len(key) < 5 || key[1] != "http" && key[1] != "tcp":
		case key[2] == "services" && key[4] == "loadbalancer.server.port":
			port := portNumber(labels[label])
			backends[[2]string{key[1], key[3]}], backends[[2]string{key[1], ""}] = port, port
		case key[2] == "routers":
			id := key[1] + "." + key[3]
			if routers[id] == nil {
				routers[id] = &traefikRouter{protocol: key[1]}
			}
			routers[id].set(label, key[4], labels[label])
		}
	}
	wakes := Wakes(labels)
	for _, id := range slices.Sorted(maps.Keys(routers)) {
		r := routers[id]
		from := "label " + r.label
		for host, paths := range ruleHosts(from, r.rule, b) {
			routes = append(routes, Route{Host: host, From: from, Scheme: r.scheme(), Paths: paths,
				Backend: backends[[2]string{r.protocol, r.service}], Wakes: wakes, proxies: []string{traefik}})
		}
	}
	return routes
}

func (r *traefikRouter) set(label, option, value string) {
	switch {
	case option == "rule":
		r.label, r.rule = label, value
	case option == "service":
		r.service = strings.TrimSuffix(strings.ToLower(value), "@docker")
	case option == "tls":
		r.tls = r.tls || value == "" || strings.EqualFold(value, "true")
	case strings.HasPrefix(option, "tls."):
		r.tls = true
	case option == "entrypoints": // TLS is often set on the entry point, under the name from Traefik's manual or Coolify's
		names := strings.Fields(strings.ReplaceAll(value, ",", " "))
		r.tls = r.tls || slices.Contains(names, "websecure") || slices.Contains(names, "https")
	}
}

func (r *traefikRouter) scheme() string {
	switch {
	case r.protocol == "tcp":
		return schemeTLS
	case r.tls:
		return schemeHTTPS
	}
	return ""
}
