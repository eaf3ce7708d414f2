package registrator

import (
	"slices"
	"strings"

	"berth"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/registrator/internal/proxylabels"
)

// The meaning of some labels depends on the catalog, which an agent that has just started does not know yet.

// readDomains asks Config.Domains, and reports whether its result has changed.
func (sr *settingsReader) readDomains() (changed bool) {
	if sr.cfg.Domains == nil {
		return false
	}
	list, known := sr.cfg.Domains()
	changed = sr.domainsUnknown == known || !slices.Equal(list, sr.domains)
	sr.domains, sr.domainsUnknown = list, !known
	return changed
}

// domainsFor returns labels.Host.Domains for a container. Until the domains are known, it keeps the names that it has,
// so that a restart of the agent removes none.
func (sr *settingsReader) domainsFor(rec *record) []domains.Domain {
	list := slices.Clip(sr.domains)
	if !sr.domainsUnknown {
		return list
	}
	for _, def := range rec.defs {
		if proxied.Is(def.Meta) {
			_, parent, _ := strings.Cut(def.Name, ".")
			gate := rec.gates[def.Name]
			proof := gate != nil && gate.Verdict() != proxylabels.Verdict{}
			list = append(list, domains.Domain{Name: parent, ProxyLabels: true, Proof: proof})
		}
		for name := range (&berth.ServiceInstance{Meta: def.Meta}).DNSNames() {
			_, parent, _ := strings.Cut(name, ".")
			if parent, complete := strings.CutSuffix(parent, "."); complete {
				list = append(list, domains.Domain{Name: parent})
			}
		}
	}
	return list
}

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
