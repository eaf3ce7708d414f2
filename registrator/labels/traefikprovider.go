package labels

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

var (
	// traefikReference matches the labels whose values name middlewares or services.
	traefikReference = regexp.MustCompile(`(?i)^traefik\.(http|tcp|udp)\.(` +
		`routers\.[^.]+\.(middlewares|service)|` +
		`middlewares\.[^.]+\.(chain\.middlewares|errors\.service))(\[\d+\])?$`)
	labelProvider = regexp.MustCompile(`([^\s,@]+)@(?:docker|swarm)(\s*(?:,|$))`)
)

// useCatalogProvider rewrites name@docker in Traefik's labels. What labels define reaches Traefik
// through the catalog, also when they are another container's, and so is in that namespace.
func (b *builder) useCatalogProvider(labels map[string]string) {
	names := slices.Sorted(maps.Keys(labels))
	defined := map[string]bool{}
	for _, name := range names {
		if parts := strings.Split(name, "."); len(parts) > 4 && parts[2] != "routers" {
			defined[parts[3]] = true
		}
	}
	for _, name := range names {
		if !traefikReference.MatchString(name) {
			continue
		}
		for _, m := range labelProvider.FindAllStringSubmatch(labels[name], maxHints) {
			if !defined[m[1]] {
				b.keys.hint("Traefik finds " + cut(m[1], 80) +
					"@consulcatalog only while the container that defines it is registered")
			}
		}
		labels[name] = labelProvider.ReplaceAllString(labels[name], "${1}@consulcatalog${2}")
	}
}
