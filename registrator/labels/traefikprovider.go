package labels

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"berth/internal/dropin/traefik"
)

var (
	// traefikReference matches the labels whose values name middlewares or services.
	traefikReference = regexp.MustCompile(`(?i)^traefik\.(http|tcp|udp)\.(` +
		`routers\.[^.]+\.(middlewares|service)|` +
		`middlewares\.[^.]+\.(chain\.middlewares|errors\.service))(\[\d+\])?$`)
	labelProvider = regexp.MustCompile(`([^\s,@]+)@(?:docker|swarm)(\s*(?:,|$))`)
)

// useCatalogProvider rewrites name@docker in Traefik's labels where the definition reaches Traefik
// through the catalog, and so is in that namespace. Others are left to Traefik's Docker provider.
func (b *builder) useCatalogProvider(labels map[string]string) {
	own := map[string]bool{}
	for label := range labels {
		own[traefik.DefinedBy(label)] = true
	}
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		key := traefikReference.FindStringSubmatch(strings.ToLower(label))
		if key == nil {
			continue
		}
		kind := "middlewares"
		if strings.HasSuffix(key[2], "service") {
			kind = "services"
		}
		labels[label] = labelProvider.ReplaceAllStringFunc(labels[label], func(reference string) string {
			m := labelProvider.FindStringSubmatch(reference)
			switch name := traefik.Name(key[1], kind, m[1]); {
			case own[name]:
			case b.host.TraefikDefines == nil || b.host.TraefikDefines(name):
				b.keys.hint("Traefik finds " + cut(m[1], 80) +
					"@consulcatalog only while the container that defines it is registered")
			default:
				b.keys.hint("no registered container defines " + cut(m[1], 80) +
					", so Traefik finds it only with its Docker provider")
				return reference
			}
			return m[1] + "@consulcatalog" + m[2]
		})
	}
}
