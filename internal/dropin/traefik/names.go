// Package traefik names the middlewares and services that Traefik's labels and tags define.
package traefik

import (
	"strings"
	"unicode"
)

// Name identifies a middleware or a service, as in http.middlewares.login.
func Name(protocol, kind, name string) string {
	return strings.ToLower(protocol + "." + kind + "." + name)
}

// DefinedBy returns the Name of what a label or a tag defines, or "".
func DefinedBy(tag string) string {
	if !strings.HasPrefix(tag, "traefik.") {
		return ""
	}
	label, _, _ := strings.Cut(tag, "=")
	parts := strings.SplitN(label, ".", 5)
	if len(parts) < 5 {
		return ""
	}
	return Name(parts[1], parts[2], parts[3])
}

// DefinedIn returns the Names that a catalog defines, given the tags of each service. Without tags,
// Traefik names its service after the catalog's.
func DefinedIn(services map[string][]string) map[string]bool {
	names := map[string]bool{}
	separator := func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsNumber(c) }
	for service, tags := range services {
		normalized := strings.Join(strings.FieldsFunc(service, separator), "-")
		for _, protocol := range []string{"http", "tcp", "udp"} {
			names[Name(protocol, "services", normalized)] = true
		}
		for _, tag := range tags {
			names[DefinedBy(tag)] = true
		}
	}
	return names
}
