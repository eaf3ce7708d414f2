package config

import (
	"fmt"
	"reflect"
	"strconv"

	"gopkg.in/yaml.v3"

	"berth/internal/text/textfile"
)

// maxDepth limits nesting, so that no input can use up the stack.
const maxDepth = 64

// values are the values of keys, by key. Numbers are int, networks and addresses text. They are checked when they are put into
// their fields, see option.set.
type values map[string]reflect.Value

// decoder reads one document and collects all errors.
type decoder struct {
	name     string // of the file, for messages
	table    *Table // of the whole configuration
	format   string // that the extension or -config-format claims
	hcl      bool   // keys and blocks may be repeated
	json     bool   // keys may be repeated
	problems []string
	warnings []string

	stanzas map[reflect.Type]*Table // made once: aliases can repeat a stanza many times
}

// document reads text, a whole configuration file.
func (d *decoder) document(text []byte, into values) {
	d.stanzas = map[reflect.Type]*Table{}
	text = textfile.Clean(text)
	if isHCL(d.format, textfile.PlainSpaces(text)) {
		d.hclDocument(plainHCL(text), into)
	} else if !d.jsonDocument(text, into) {
		d.yamlDocument(text, into)
		d.explainYAML(text)
	}
}

// place is a section of a configuration, or of a stanza in it such as a service.
type place struct {
	table   *Table
	values  values
	section string // within the table
	path    string // within the file
}

func (p place) in(name string) place {
	p.section, p.path = join(p.section, name), join(p.path, name)
	return p
}

// section reads a mapping of keys that p's table knows.
func (d *decoder) section(n *yaml.Node, p place, depth int) {
	n = d.mergeBlocks(n)
	if isListOfOne(n) {
		n = n.Content[0] // HCL's JSON writes a section as a list of one
	}
	if n.Kind != yaml.MappingNode {
		d.fail(n.Line, "%s is a section with keys of its own, this is %s", p.path, kindName(n))
		return
	}
	if p.path == "" {
		if key := p.table.bareStanza(n); key != "" {
			d.fail(n.Line, "these are the keys of a %s: put them below the key %[1]s, as in `%[1]s: {name: ...}`, "+
				"`{%[1]q: {...}}` in JSON or `%[1]s {...}` in HCL", key)
			return
		}
	}
	d.pairs(n, p.path, depth, func(key, value *yaml.Node) {
		name, ok := p.table.find(p.section, key.Value)
		if !ok && Plain(key.Value) == "scriptargs" { // the API's name, which Consul takes in files too
			name, ok = p.table.find(p.section, "args")
		}
		if !ok {
			d.unknown(key, p)
			return
		}
		if value = resolved(value); isNull(value) {
			return
		}
		if d.hcl && value.Kind == yaml.SequenceNode {
			name = p.listFor(name)
		}
		in := p.in(name)
		o := p.table.byKey[in.section]
		if o == nil {
			d.section(value, in, depth+1)
			return
		}
		v, before := reflect.New(stored(o.typ)).Elem(), len(d.problems)
		if o.alias != nil && o.alias.One {
			one := reflect.New(v.Type().Elem()).Elem()
			d.value(value, one, o, in.path, depth+1)
			v = reflect.Append(v, one)
		} else {
			d.value(value, v, o, in.path, depth+1)
		}
		if remedy := o.tag.Get("remedy"); remedy != "" && len(d.problems) > before {
			d.problems[before] += "; " + remedy
		}
		if d.hcl { // "check" blocks and "checks" fill the same list
			v = over(p.values[o.key], v, true)
		}
		p.values[o.key] = v
	})
}

// stanza reads a mapping into struct v, whose fields have their own keys.
func (d *decoder) stanza(n *yaml.Node, v reflect.Value, path string, depth int) {
	if d.stanzas[v.Type()] == nil {
		d.stanzas[v.Type()] = NewTable(v.Interface(), nil, nil)
	}
	p := place{table: d.stanzas[v.Type()], values: values{}, path: path}
	d.section(n, p, depth)
	for _, o := range p.table.options {
		given, ok := p.values[o.key]
		if !ok {
			given = o.start()
		}
		if given.IsValid() {
			d.problems = append(d.problems, o.set(v, given)...)
		}
	}
}

// pairs goes through a mapping. It resolves merge keys, and reports a key that is there twice.
func (d *decoder) pairs(n *yaml.Node, path string, depth int, f func(key, value *yaml.Node)) {
	if depth > maxDepth {
		d.fail(n.Line, "%s is nested too deeply: the limit is %d levels", path, maxDepth)
		return
	}
	if d.hcl || d.json {
		n = d.withoutRepeats(n, path)
	}
	seen := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if d.full() {
			return
		}
		if key.Tag == "!!merge" {
			d.fail(key.Line, "merge keys (<<) are not read: repeat the values")
			continue
		}
		if key.Kind != yaml.ScalarNode {
			d.fail(key.Line, "a key must be a plain word")
			continue
		}
		if line, dup := seen[key.Value]; dup {
			d.fail(key.Line, "%s is given twice, first in line %d", join(path, key.Value), line)
			continue
		}
		seen[key.Value] = key.Line
		f(key, value)
	}
}

// value reads n into v, whatever its kind. o is the option that has the value.
func (d *decoder) value(n *yaml.Node, v reflect.Value, o *option, path string, depth int) {
	n = resolved(n)
	if depth > maxDepth {
		d.fail(n.Line, "%s is nested too deeply: the limit is %d levels", path, maxDepth)
		return
	}
	if isNull(n) {
		return
	}
	switch t := v.Type(); {
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		d.value(n, v.Elem(), o, path, depth+1)
	case isSection(t):
		d.stanza(n, v, path, depth+1)
	case t.Kind() == reflect.Slice:
		d.list(n, v, o, path, depth)
	case t.Kind() == reflect.Map:
		d.mapping(n, v, o, path, depth)
	case t.Kind() == reflect.Interface:
		if x := d.any(n, path, depth); x != nil {
			v.Set(reflect.ValueOf(x))
		}
	case isListOfOne(n) && (d.hcl || d.json):
		d.value(n.Content[0], v, o, path, depth+1) // Consul takes a list of one for its item
	case n.Kind != yaml.ScalarNode:
		d.fail(n.Line, "%s is a single value, this is %s", path, kindName(n))
	default:
		d.checkPasted(n, path)
		if err := o.scalar(v, o.translate(n.Value)); err != nil {
			d.fail(n.Line, "%s: %v", path, err)
		}
	}
}

func (d *decoder) list(n *yaml.Node, v reflect.Value, o *option, path string, depth int) {
	if n.Kind == yaml.MappingNode && v.Type().Elem().Kind() == reflect.String {
		d.fail(n.Line, "%s is a list, this is %s", path, kindName(n))
		return
	}
	items := []*yaml.Node{n}
	if n.Kind == yaml.SequenceNode {
		items = n.Content
	}
	if bad := withoutKeys(items, v.Type().Elem()); bad > maxProblems {
		d.fail(n.Line, "%s is a list of sections, but %d of its items have no keys: remove them", path, bad)
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), len(items), len(items)))
	for i, item := range items {
		if d.full() {
			return
		}
		d.value(item, v.Index(i), o, itemPath(path, i), depth+1)
	}
}

// withoutKeys counts the items that are empty or scalars, if t is a stanza. Each would take hundreds
// of bytes for two or three in the file, only to be refused later.
func withoutKeys(items []*yaml.Node, t reflect.Type) (count int) {
	if !isSection(t) && t.Kind() != reflect.Pointer {
		return 0
	}
	for _, item := range items {
		if item.Kind != yaml.AliasNode && len(item.Content) == 0 {
			count++
		}
	}
	return count
}

func itemPath(list string, i int) string { return list + "[" + strconv.Itoa(i) + "]" }

func (d *decoder) mapping(n *yaml.Node, v reflect.Value, o *option, path string, depth int) {
	n = d.mergeBlocks(n)
	if isListOfOne(n) {
		n = n.Content[0]
	}
	if n.Kind != yaml.MappingNode {
		d.fail(n.Line, "%s is a mapping of keys to values, this is %s", path, kindName(n))
		return
	}
	m := reflect.MakeMap(v.Type())
	d.pairs(n, path, depth, func(key, value *yaml.Node) {
		e := reflect.New(v.Type().Elem()).Elem()
		d.value(value, e, o, join(path, key.Value), depth+1)
		m.SetMapIndex(reflect.ValueOf(key.Value), e)
	})
	v.Set(m)
}

// any reads n as plain Go values, for watches.
func (d *decoder) any(n *yaml.Node, path string, depth int) any {
	if n.Kind == yaml.AliasNode {
		d.fail(n.Line, "%s: aliases are not read here", path)
		return nil
	}
	if depth > maxDepth {
		d.fail(n.Line, "%s is nested too deeply: the limit is %d levels", path, maxDepth)
		return nil
	}
	switch n = d.mergeBlocks(n); n.Kind {
	case yaml.MappingNode:
		m := map[string]any{}
		d.pairs(n, path, depth, func(key, value *yaml.Node) {
			m[key.Value] = d.any(value, join(path, key.Value), depth+1)
		})
		return m
	case yaml.SequenceNode:
		list := make([]any, 0, len(n.Content))
		for i, item := range n.Content {
			list = append(list, d.any(item, itemPath(path, i), depth+1))
		}
		return list
	}
	var x any
	if err := n.Decode(&x); err != nil {
		d.fail(n.Line, "%s: %v", path, err)
	}
	return x
}

// resolved returns what an alias stands for, and any other node as it is.
func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

func isListOfOne(n *yaml.Node) bool { return n.Kind == yaml.SequenceNode && len(n.Content) == 1 }

func kindName(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	}
	if n.Tag == "!!int" || n.Tag == "!!bool" {
		return fmt.Sprintf("the value %q", n.Value)
	}
	return "a single value" // text in the wrong place may be a secret
}
