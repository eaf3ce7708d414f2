package proxylabels

import (
	"fmt"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"
)

var nginxVariables = []string{"VIRTUAL_HOST", "VIRTUAL_HOST_MULTIPORTS", "VIRTUAL_PATH", "VIRTUAL_PORT",
	"HTTPS_METHOD", "CERT_NAME", "ACME_HOST", "LETSENCRYPT_HOST", "EXTERNAL_HTTP_PORT", "EXTERNAL_HTTPS_PORT"}

// Variables returns those of a container's environment that Read needs; nil if there are none.
func Variables(env []string) (found map[string]string) {
	for _, variable := range env {
		if name, value, _ := strings.Cut(variable, "="); slices.Contains(nginxVariables, name) {
			if found == nil {
				found = map[string]string{}
			}
			found[name] = value
		}
	}
	return found
}

func nginxRoutes(env map[string]string) (routes []Route) {
	r := Route{Port: portNumber(env["EXTERNAL_HTTP_PORT"]), proxies: []string{nginxProxy}}
	switch method := env["HTTPS_METHOD"]; {
	case method == "nohttps":
		r.Scheme = schemeHTTP
	case method == "nohttp", env["CERT_NAME"] != "", env["ACME_HOST"] != "", env["LETSENCRYPT_HOST"] != "":
		r.Scheme, r.Port = schemeHTTPS, portNumber(env["EXTERNAL_HTTPS_PORT"])
	}
	if sites, set := env["VIRTUAL_HOST_MULTIPORTS"]; set { // it replaces VIRTUAL_HOST, even if it is invalid
		return multiportRoutes(r, sites)
	}
	r.From, r.Paths, r.Backend = "env VIRTUAL_HOST", []string{env["VIRTUAL_PATH"]}, portNumber(env["VIRTUAL_PORT"])
	for host := range strings.SplitSeq(env["VIRTUAL_HOST"], ",") {
		if r.Host = strings.TrimSpace(host); r.Host != "" {
			routes = append(routes, r)
		}
	}
	return routes
}

// multiportRoutes returns a copy of common for each name in the YAML of VIRTUAL_HOST_MULTIPORTS.
func multiportRoutes(common Route, text string) (routes []Route) {
	var sites map[string]map[string]any
	if yaml.Unmarshal([]byte(text), &sites) != nil {
		return nil
	}
	for host, site := range sites {
		r := common
		r.Host, r.From = host, "env VIRTUAL_HOST_MULTIPORTS"
		for path := range site {
			if strings.HasPrefix(path, "/") {
				r.Paths = append(r.Paths, path)
			}
		}
		if len(r.Paths) > 0 {
			options, _ := site[slices.Min(r.Paths)].(map[string]any)
			r.Backend = portNumber(fmt.Sprint(options["port"]))
		}
		routes = append(routes, r)
	}
	return routes
}
