package config

import (
	"iter"
	"slices"

	"gopkg.in/yaml.v3"
)

// withoutRepeats resolves the repeated keys of a JSON or HCL mapping as Consul does: the last
// value counts, except that HCL joins lists and blocks.
func (d *decoder) withoutRepeats(mapping node, path string) iter.Seq2[node, node] {
	type entry struct {
		key    node
		values []node
	}
	repeated := map[string]*entry{}
	for _, name := range repeatedKeys(mapping) {
		repeated[name] = new(entry)
	}
	for key, value := range mapping.pairs() {
		switch e := repeated[key.text()]; {
		case e == nil:
		case e.key == nil:
			*e = entry{key, []node{value}}
		case d.hcl && value.kind() != yaml.ScalarNode && e.values[0].kind() != yaml.ScalarNode:
			e.values = append(e.values, value)
		default:
			d.warn(key.line(), "%s is given twice: the value in line %d is ignored", join(path, key.text()), e.key.line())
			*e = entry{key, []node{value}}
		}
	}
	return func(yield func(key, value node) bool) {
		for key, value := range mapping.pairs() {
			if e := repeated[key.text()]; e != nil {
				if e.values == nil {
					continue // it took the place of its first occurrence
				}
				key, value, e.values = e.key, joined(e.values), nil
			}
			if !yield(key, value) {
				return
			}
		}
	}
}

// repeatedKeys sorts the keys, which takes a fraction of the memory of a set.
func repeatedKeys(mapping node) (repeated []string) {
	names := make([]string, 0, mapping.count()/2)
	for key := range mapping.pairs() {
		names = append(names, key.text())
	}
	slices.Sort(names)
	for i := 1; i < len(names); i++ {
		if names[i] == names[i-1] && (i == 1 || names[i] != names[i-2]) {
			repeated = append(repeated, names[i])
		}
	}
	return repeated
}

// joined returns one list with the items of several lists or blocks.
func joined(values []node) node {
	if len(values) == 1 {
		return values[0]
	}
	tag := blocksTag
	if slices.ContainsFunc(values, func(n node) bool { return n.kind() == yaml.SequenceNode }) {
		tag = ""
	}
	var b builder
	list := b.open(yaml.SequenceNode, tag, values[0].line())
	for _, n := range values {
		if n.kind() == yaml.MappingNode {
			b.write(n)
		} else {
			b.write(n.content())
		}
	}
	return b.close(list)
}
