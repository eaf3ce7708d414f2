package registrator

import (
	"slices"
	"strings"

	"berth"
)

// traefikDefines returns labels.Host.TraefikDefines for a container. Until the catalog is known, a
// reference stays as it is registered, so that a restart of the agent disables no router.
func (sr *settingsReader) traefikDefines(rec *record) func(string) bool {
	if sr.cfg.TraefikDefines == nil {
		return nil
	}
	return func(name string) bool {
		if defined, known := sr.cfg.TraefikDefines(name); known {
			return defined
		}
		rewritten := name[strings.LastIndex(name, ".")+1:] + "@consulcatalog"
		separator := func(c rune) bool { return c == '=' || c == ',' || c == ' ' }
		return slices.ContainsFunc(rec.defs, func(d berth.ServiceDefinition) bool {
			tags := strings.ToLower(strings.Join(d.Tags, ","))
			return slices.Contains(strings.FieldsFunc(tags, separator), rewritten)
		})
	}
}
