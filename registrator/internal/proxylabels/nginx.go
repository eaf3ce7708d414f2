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

func nginxRoutes(env map[string]string, b *budget) (routes []Route) {
	r := Route{Port: portNumber(env["EXTERNAL_HTTP_PORT"]), proxies: []string{nginxProxy}}
	switch method := env["HTTPS_METHOD"]; {
	case method == "nohttps":
		r.Scheme = schemeHTTP
	case method == "nohttp", env["CERT_NAME"] != "", env["ACME_HOST"] != "", env["LETSENCRYPT_HOST"] != "":
		r.Scheme, r.Port = schemeHTTPS, portNumber(env["EXTERNAL_HTTPS_PORT"])
	}
	if sites, set := env["VIRTUAL_HOST_MULTIPORTS"]; set { // it replaces VIRTUAL_HOST, even if it is invalid
		return multiportRoutes(r, sites, b)
	}
	r.From, r.Paths, r.Backend = "env VIRTUAL_HOST", []string{env["VIRTUAL_PATH"]}, portNumber(env["VIRTUAL_PORT"])
	for host := range strings.SplitSeq(env["VIRTUAL_HOST"], ",") {
		if r.Host = strings.TrimSpace(host); r.Host != "" {
			routes = append(routes, r)
		}
	}
	if !b.admit(r.From, len(routes), len(routes)) {
		return nil
	}
	return routes
}

// multiportRoutes returns a copy of common for each name in the YAML of VIRTUAL_HOST_MULTIPORTS.
func multiportRoutes(common Route, text string, b *budget) (routes []Route) {
	common.From = "env VIRTUAL_HOST_MULTIPORTS"
	var document yaml.Node
	if yaml.Unmarshal([]byte(text), &document) != nil || hasDuplicateKey(&document) {
		return nil
	}
	if !b.admit(common.From, 0, expandedSize(&document, maxCombinations)) {
		return nil
	}
	var sites map[string]map[string]any
	if document.Decode(&sites) != nil || !b.admit(common.From, len(sites), 0) {
		return nil
	}
	for host, site := range sites {
		r := common
		r.Host = host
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

// hasDuplicateKey finds what Decode would refuse too, but with an error message for each pair of equal keys.
func hasDuplicateKey(n *yaml.Node) bool {
	if n.Kind == yaml.MappingNode {
		seen := map[string]bool{}
		for pair := range slices.Chunk(n.Content, 2) {
			if seen[pair[0].Value] {
				return true
			}
			seen[pair[0].Value] = true
		}
	}
	return slices.ContainsFunc(n.Content, hasDuplicateKey)
}

// expandedSize counts the nodes of YAML with its aliases resolved, and stops above limit. A long value counts as several.
func expandedSize(n *yaml.Node, limit int) int {
	if n.Alias != nil {
		n = n.Alias
	}
	size := 1 + len(n.Value)/64
	for _, child := range n.Content {
		if size > limit {
			break
		}
		size += expandedSize(child, limit-size)
	}
	return size
}
