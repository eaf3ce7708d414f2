package labels

import (
	"maps"
	"slices"
	"strings"
)

// plainlyForBerth reports whether a variable has a name that programs hardly choose for one of their own.
func plainlyForBerth(name string) bool {
	sc, field, _ := parseKey(name)
	return !sc.general() || field == "tags" || field == "ignore" ||
		strings.HasPrefix(field, "check_") || strings.HasPrefix(field, "meta_")
}

// givesName reports whether a label or variable names a service.
func givesName(name, value string) bool {
	_, field, _ := parseKey(name)
	return field == "name" && strings.Trim(unquote(value), ", ") != ""
}

// settingsOf returns the settings of c, without the variables that StrictEnv leaves to the container's program. These
// are removed before anything reads them, so that no report can show their values.
func (o *Options) settingsOf(c *Container, networks []Network) *settings {
	if !o.StrictEnv || o.compat() {
		return readSettings(c, o.compat(), networks)
	}
	byLabel, byVariable := false, false
	for name, value := range c.Labels {
		byLabel = byLabel || givesName(name, value)
	}
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		byVariable = byVariable || givesName(name, value) && !c.isImageName(variable)
	}
	visible, passedOver := *c, map[string]bool{}
	visible.Env = nil
	for _, variable := range c.Env {
		name, _, _ := strings.Cut(variable, "=")
		if plainlyForBerth(name) || byVariable && !byLabel && !c.isImageName(variable) {
			visible.Env = append(visible.Env, variable)
		} else {
			passedOver[name] = true
		}
	}
	s := readSettings(&visible, false, networks)
	s.passedOver = passedOver
	for name := range passedOver { // so that none of them is suggested
		s.faults[(&setting{name: name}).from()] = "it counts only as a label"
	}
	return s
}

// isImageName reports whether a variable is a name without a port that comes only from the image.
func (c *Container) isImageName(variable string) bool {
	name, _, _ := strings.Cut(variable, "=")
	return strings.EqualFold(name, KeyPrefix+"NAME") && c.ImageEnv[variable]
}

// variableNames lists a set of variables for a report.
func variableNames(set map[string]bool) []string {
	names := slices.Sorted(maps.Keys(set))
	names = names[:min(len(names), maxCompared)]
	for i, name := range names {
		names[i] = cut(name, maxHintedName)
	}
	return names
}

// whyUnnamed says why a port has no name.
func (b *builder) whyUnnamed() string {
	if len(b.keys.byField["name"]) == 0 && slices.ContainsFunc(b.c.Env, b.c.isImageName) {
		return "the variable SERVICE_NAME comes from the image, and is left to its program; a label gives a name"
	}
	return strings.TrimSuffix("no SERVICE_NAME for this port; "+b.serviceLabelsUnknown(), "; ")
}

// FilterMeta returns the metadata that was stored for c, without what Read withholds of its variables. Read itself
// cannot renew the instances of a container that has ended, since that shows no ports.
func (r *Reader) FilterMeta(c *Container, stored map[string]string) map[string]string {
	b := builder{locator: locator{opts: &r.opts, c: c, keys: r.opts.settingsOf(c, nil)}}
	meta := maps.Clone(stored)
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		_, field, _ := parseKey(name)
		key := metaKey(field)
		allowed := func(st setting) bool { return st.value == meta[key] && b.metaForbidden(&st, b.isExplicit(&st)) == "" }
		if (meta[key] == value || meta[key] == unquote(value)) &&
			!slices.ContainsFunc(slices.Concat(b.keys.byField[field], b.keys.byField["meta_"+field]), allowed) {
			delete(meta, key)
		}
	}
	return meta
}
