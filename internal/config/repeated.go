package config

import (
	"slices"

	"gopkg.in/yaml.v3"
)

// withoutRepeats resolves the repeated keys of a JSON or HCL mapping as Consul does: the last
// value counts, except that HCL joins lists and blocks.
func (d *decoder) withoutRepeats(mapping *yaml.Node, path string) *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode, Line: mapping.Line}
	position := map[string]int{} // of the value in out.Content
	for pair := range slices.Chunk(mapping.Content, 2) {
		key, value := pair[0], pair[1]
		at, repeated := position[key.Value]
		switch {
		case !repeated:
			out.Content = append(out.Content, key, value)
			position[key.Value] = len(out.Content) - 1
		case d.hcl && value.Kind != yaml.ScalarNode && out.Content[at].Kind != yaml.ScalarNode:
			out.Content[at] = joined(out.Content[at], value)
		default:
			d.warn(key.Line, "%s is given twice: the value in line %d is ignored",
				join(path, key.Value), out.Content[at-1].Line)
			out.Content[at-1], out.Content[at] = key, value
		}
	}
	return out
}

// joined returns one list with the items of two lists or blocks. It may change first.
func joined(first, second *yaml.Node) *yaml.Node {
	if first.Kind == yaml.MappingNode {
		first = &yaml.Node{
			Kind: yaml.SequenceNode, Tag: blocksTag, Line: first.Line, Content: []*yaml.Node{first},
		}
	}
	if second.Kind == yaml.MappingNode {
		first.Content = append(first.Content, second)
	} else {
		first.Tag, first.Content = "", append(first.Content, second.Content...)
	}
	return first
}
