package config

import (
	"reflect"

	"gopkg.in/yaml.v3"
)

// blocksTag marks a list that stands for HCL blocks of the same name.
const blocksTag = "!blocks"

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
