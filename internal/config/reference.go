package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"berth/internal/config/newinstall"
)

// Reference returns a description of every key in Markdown, after an introduction: its flag and
// defaults, and whether a reload applies it.
func (t *Table) Reference(intro string) string {
	var b strings.Builder
	b.WriteString(intro)
	t.writeFileOnly(&b)
	t.writeSections(&b, &Given{table: t, set: t.layer(newinstall.Defaults)})
	t.writeAliases(&b)
	t.writeStanzas(&b)
	t.writeIgnored(&b)
	return b.String()
}

func (t *Table) writeFileOnly(b *strings.Builder) {
	var keys []string
	for _, o := range t.options {
		if !o.fromText() {
			keys = append(keys, "`"+o.key+"`")
		}
	}
	fmt.Fprintf(b, "\nThese keys have no variable: %s.\n", strings.Join(keys, ", "))
}

// writeSections writes a table for each title. Keys with the same description share a row.
func (t *Table) writeSections(b *strings.Builder, installed *Given) {
	title := ""
	sections := groupBy(t.options, func(o *option) string {
		title = cmp.Or(t.titles[o.key], title)
		return title
	})
	for _, section := range sections {
		fmt.Fprintf(b, "\n## %s\n\n", t.titles[section[0].key])
		b.WriteString("| key (flag) | default | description |\n|---|---|---|\n")
		section = slices.DeleteFunc(section, func(o *option) bool { return o.alias != nil })
		for _, row := range groupBy(section, (*option).doc) {
			fmt.Fprintf(b, "| %s | %s | %s |\n", keysText(row), cell(defaultsText(row, installed)), cell(row[0].doc()))
		}
	}
}

// defaultsText has the default of each key in a row, or one for all if they agree.
func defaultsText(row []*option, installed *Given) string {
	var defaults []string
	for _, o := range row {
		text := o.startText()
		if value := installed.Text(o.key); value != "" {
			text = fmt.Sprintf("%s, but **%s** in a new installation", cmp.Or(text, fmt.Sprint(reflect.Zero(o.typ))), value)
		}
		defaults = append(defaults, text)
	}
	if len(slices.Compact(slices.Clone(defaults))) == 1 {
		return defaults[0]
	}
	for i := range defaults {
		defaults[i] = cmp.Or(defaults[i], "unset")
	}
	return strings.Join(defaults, "; ")
}

func (t *Table) writeAliases(b *strings.Builder) {
	b.WriteString("\n## Other names\n\n| key (flag) | same as |\n|---|---|\n")
	for _, o := range t.options {
		if o.alias != nil {
			fmt.Fprintf(b, "| %s | `%s` |\n", keysText([]*option{o}), o.alias.Of)
		}
	}
}

func (t *Table) writeStanzas(b *strings.Builder) {
	b.WriteString("\n## Stanzas\n")
	for _, o := range t.options {
		if o.alias != nil || o.typ.Kind() != reflect.Slice || !isSection(o.typ.Elem()) {
			continue
		}
		fmt.Fprintf(b, "\n| key in `%s` (type) | description |\n|---|---|\n", o.key)
		for _, f := range NewTable(reflect.Zero(o.typ.Elem()).Interface(), nil, nil).options {
			typ := ""
			if f.typ.Kind() != reflect.String {
				typ = " (" + typeName(f.typ) + ")"
			}
			fmt.Fprintf(b, "| `%s`%s | %s |\n", f.key, typ, cell(f.doc()))
		}
	}
}

func (t *Table) writeIgnored(b *strings.Builder) {
	b.WriteString("\n## Accepted and ignored\n\nThese keys only log a warning.\n\n")
	b.WriteString("| keys | why |\n|---|---|\n")
	for _, row := range groupBy(t.ignored, func(i Ignored) string { return i.Why }) {
		var patterns []string
		for _, i := range row {
			patterns = append(patterns, "`"+i.Pattern+"`")
		}
		fmt.Fprintf(b, "| %s | %s |\n", strings.Join(patterns, ", "), row[0].Why)
	}
}

// groupBy collects the items with the same key, in the order of first appearance.
func groupBy[T any](items []T, key func(T) string) (groups [][]T) {
	index := map[string]int{}
	for _, item := range items {
		k := key(item)
		if _, ok := index[k]; !ok {
			index[k] = len(groups)
			groups = append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], item)
	}
	return groups
}

// keysText lists keys, each with its flag.
func keysText(options []*option) string {
	var keys []string
	for _, o := range options {
		key := "`" + o.key + "`"
		if name := o.flag("flag"); name != "" {
			key += " (`-" + name + "`)"
		}
		keys = append(keys, key)
	}
	return strings.Join(keys, ", ")
}

// doc is the description. For a key without effect it is the reason.
func (o *option) doc() string {
	if why := o.tag.Get("inert"); why != "" {
		return "ignored: " + why
	}
	if o.index == nil {
		return "ignored: " + o.tag.Get("doc")
	}
	doc := o.usage()
	if i := strings.LastIndex(o.instead, "."); i > 0 {
		doc = "overrides the same key of `" + o.instead[:i] + "`"
	}
	if o.tag.Get("reload") != "" {
		doc += " (reloadable)"
	}
	return doc
}

// usage is the description that the reference and the key's flag share.
func (o *option) usage() string {
	if effect := o.tag.Get("unset"); effect != "" {
		return o.tag.Get("doc") + "; unset: " + effect
	}
	return o.tag.Get("doc")
}

func cell(s string) string { return strings.ReplaceAll(s, "|", `\|`) }

// startText is the default as a YAML file would have it, or "unset" if no value has the effect of omitting the key.
func (o *option) startText() string {
	switch {
	case o.instead != "" || o.tag.Get("unset") != "":
		return "unset"
	case o.initial == "":
		return ""
	case o.typ.Kind() == reflect.Slice:
		return "[" + strings.ReplaceAll(o.initial, ",", ", ") + "]"
	case o.typ.Kind() == reflect.Map:
		var entries []string
		for pair := range strings.SplitSeq(o.initial, ",") {
			key, value, _ := strings.Cut(pair, "=")
			entries = append(entries, fmt.Sprintf("%q: %s", key, value))
		}
		return "{" + strings.Join(entries, ", ") + "}"
	}
	return o.initial
}

func typeName(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return typeName(t.Elem())
	case reflect.Slice:
		return typeName(t.Elem()) + " list"
	case reflect.Map:
		return typeName(t.Elem()) + " map"
	case reflect.Struct:
		return "object"
	}
	if isDuration(t) {
		return "duration"
	}
	return map[reflect.Kind]string{reflect.Int: "number", reflect.Float64: "number", reflect.Bool: "boolean", reflect.String: "string"}[t.Kind()]
}
