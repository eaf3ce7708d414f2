package config

import (
	"fmt"
	"path"
	"strings"

	"gopkg.in/yaml.v3"

	"berth/internal/text/spelling"
)

// ignoredWhy returns why the key at full path is ignored, or "" if it is not.
func (t *Table) ignoredWhy(full string) string {
	full = strings.ToLower(full)
	for _, i := range t.ignored {
		// In a pattern [ opens a class, so list positions are hidden from it.
		if ok, _ := path.Match(i.Pattern, strings.NewReplacer("[", "", "]", "").Replace(full)); ok &&
			strings.Count(i.Pattern, ".") == strings.Count(full, ".") {
			return i.Why
		}
	}
	return ""
}

// unknown reports a key that its section does not have.
func (d *decoder) unknown(key *yaml.Node, p place) {
	full := join(p.path, key.Value)
	if why := d.table.ignoredWhy(full); why != "" {
		d.warn(key, "%s is ignored: %s", full, why)
		return
	}
	hint := nearest(key.Value, p.table.inside[p.section])
	for _, o := range d.table.options {
		if hint == "" && p.path == "" && Plain(o.key[strings.LastIndexByte(o.key, '.')+1:]) == Plain(key.Value) {
			hint = o.key
		}
	}
	if hint != "" {
		hint = fmt.Sprintf(", did you mean %s?", hint)
	}
	d.fail(key, "invalid config key %s%s", full, hint)
}

// nearest is the word most like s, or "" when none is like it.
func nearest(s string, words []string) string {
	best, at := "", max(2, len(s)/3)+1
	for _, w := range words {
		if n := spelling.Distance(Plain(s), Plain(w)); n < at {
			best, at = w, n
		}
	}
	return best
}
