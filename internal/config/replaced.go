package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Replaced is a value in one source that a later source has changed.
type Replaced struct {
	Key      string // for an entry of a map, with the entry's name after a dot
	Value    string // the earlier one
	Source   string
	BySource string
}

// origin is where a value comes from.
type origin struct{ value, source string }

// trace notes the origin of a source's values, and which earlier ones they replace. Lists grow instead.
func (g *Given) trace(source string, layer values) {
	note := func(key string, v reflect.Value) {
		now, earlier := origin{fmt.Sprint(v), source}, g.origins[key]
		// Names of domains and datacenters may differ in their case and their dots.
		if earlier.source != "" && !strings.EqualFold(strings.Trim(earlier.value, "."), strings.Trim(now.value, ".")) {
			g.Replaced = append(g.Replaced, Replaced{key, earlier.value, earlier.source, source})
		}
		g.origins[key] = now
	}
	for _, o := range slices.Backward(g.table.options) { // in the order of add
		key, v := o.key, layer[o.key]
		if o.alias != nil {
			key = o.alias.Of
		}
		switch v.Kind() {
		case reflect.Invalid, reflect.Slice:
		case reflect.Map:
			for name, entry := range v.Seq2() {
				note(fmt.Sprint(key, ".", name), entry)
			}
		default:
			note(key, v)
		}
	}
}
