package config

import (
	"reflect"

	"gopkg.in/yaml.v3"
)

// blocksTag marks a list that stands for HCL blocks of the same name.
const blocksTag = "!blocks"

// groupBlocks returns a mapping in which the blocks of one name are one list. Other repeated keys
// stay, to be reported.
func groupBlocks(mapping *yaml.Node) *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode, Line: mapping.Line}
	position := map[string]int{} // in out.Content, by the name of the block
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		key, value := mapping.Content[i], mapping.Content[i+1]
		at, repeated := position[key.Value]
		switch {
		case value.Kind != yaml.MappingNode:
			out.Content = append(out.Content, key, value)
		case !repeated:
			out.Content = append(out.Content, key, value)
			position[key.Value] = len(out.Content) - 1
		case out.Content[at].Tag == blocksTag:
			out.Content[at].Content = append(out.Content[at].Content, value)
		default:
			first := out.Content[at]
			out.Content[at] = &yaml.Node{
				Kind: yaml.SequenceNode, Tag: blocksTag, Line: first.Line,
				Content: []*yaml.Node{first, value},
			}
		}
	}
	return out
}

// mergeBlocks makes one mapping of repeated blocks. It returns any other node as it is.
func (d *decoder) mergeBlocks(n *yaml.Node) *yaml.Node {
	if !d.hcl || n.Tag != blocksTag {
		return n
	}
	merged := &yaml.Node{Kind: yaml.MappingNode, Line: n.Line}
	for _, block := range n.Content {
		merged.Content = append(merged.Content, block.Content...)
	}
	return merged
}

// listFor returns the key that takes several blocks of a name: "checks" for "check". Merging them
// would make one check of two.
func (p place) listFor(name string) string {
	if o := p.table.byKey[join(p.section, name+"s")]; o != nil && o.typ.Kind() == reflect.Slice {
		return name + "s"
	}
	return name
}
