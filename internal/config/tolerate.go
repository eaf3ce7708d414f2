package config

import (
	"fmt"
	"path"
	"reflect"
	"slices"
	"strings"
)

// Tolerate replaces values outside their range, with a warning, for the keys that match one of
// patterns. A misspelt word stays an error. Call it before Fill.
func (g *Given) Tolerate(patterns ...string) {
	for _, o := range g.table.options {
		v := g.set[o.key]
		if !v.IsValid() || v.Kind() == reflect.String && !v.IsZero() {
			continue
		}
		matches := func(pattern string) bool { ok, _ := path.Match(pattern, o.key); return ok }
		errs := o.check(v)
		if len(errs) == 0 || !slices.ContainsFunc(patterns, matches) {
			continue
		}
		g.set[o.key] = o.substitute(v)
		g.Warnings = append(g.Warnings, fmt.Sprintf("%s: %v: using %v", o.key, errs[0], g.set[o.key]))
	}
}

// substitute returns the highest value for a number that is too high. Otherwise it returns 0,
// which means no limit where it is valid, or the default.
func (o *option) substitute(v reflect.Value) reflect.Value {
	if v.Kind() == reflect.Int && v.Int() > unbounded && strings.HasSuffix(o.tag.Get("valid"), "..") {
		return reflect.ValueOf(unbounded)
	}
	if zero := reflect.Zero(v.Type()); len(o.check(zero)) == 0 {
		return zero
	}
	return o.start()
}
