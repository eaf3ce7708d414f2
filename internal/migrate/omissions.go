package migrate

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"berth/internal/plain"
)

// fitsInPath reports whether Consul returns the instances of a service. It refuses a path with
// unprintable characters, and redirects one with empty or dot segments even if they are escaped.
// Such services of berth are skipped too, because their copies could not be read back.
func fitsInPath(service string) bool {
	segments := "/" + strings.TrimSuffix(service, "/")
	return plain.Printable(service) && segments != "/" && path.Clean(segments) == segments
}

// warnings describes all that is not mirrored. partial is that of checkPermissions.
func (c clusters) warnings(ctx context.Context, old, next *catalog, toConsul bool) (all []string, partial bool) {
	all = old.omissions()
	if toConsul {
		all = append(all, next.omissions()...)
	}
	warning, partial := c.consul.checkPermissions(ctx, old)
	if warning != "" {
		all = append(all, warning)
	}
	return all, partial
}

// omissions describes what the copies of the cluster's services lack.
func (c *catalog) omissions() (warnings []string) {
	if len(c.skipped) > 0 {
		warnings = append(warnings, fmt.Sprintf("these services of %s are not mirrored until they are renamed, "+
			"because Consul cannot look up their names: %s", title(c.name), quoteSome(c.skipped)))
	}
	return warnings
}

// quoteSome lists the first texts in order, each once.
func quoteSome(texts []string) string {
	const maxShown = 20
	texts = slices.Compact(slices.Sorted(slices.Values(texts)))
	var shown []string
	for _, text := range texts[:min(len(texts), maxShown)] {
		shown = append(shown, strconv.Quote(text))
	}
	if more := len(texts) - maxShown; more > 0 {
		shown = append(shown, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(shown, ", ")
}
