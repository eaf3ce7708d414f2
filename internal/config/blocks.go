package config

import (
	"reflect"

	"gopkg.in/yaml.v3"
)

// blocksTag marks a list that stands for HCL blocks of the same name.
const blocksTag = "!blocks"

// mergeBlocks makes one mapping of repeated blocks. It returns any other node as it is.
func (d *decoder) mergeBlocks(n node) node {
	if !d.hcl || n.tag() != blocksTag {
		return n
	}
	var b builder
	merged := b.open(yaml.MappingNode, "", n.line())
	for _, block := range n.items() {
		b.write(block.content())
	}
	return b.close(merged)
}

// listFor returns the key that takes several blocks of a name: "checks" for "check". Merging them
// would make one check of two.
func (p place) listFor(name string) string {
	if o := p.table.byKey[join(p.section, name+"s")]; o != nil && o.typ.Kind() == reflect.Slice {
		return name + "s"
	}
	return name
}
