package config

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"

	"gopkg.in/yaml.v3"
)

// node is a value of a document in any format. It is a header, followed by the text of a scalar or
// by the nodes in a list, a mapping or an alias. A file can have millions of values, and a
// yaml.Node takes 160 bytes for each.
type node []byte

// Offsets in the header.
const (
	kindAt     = 0 // a yaml.Kind, and the style bits
	tagAt      = 1 // position in tags
	lineAt     = 2
	sizeAt     = 6 // of what follows the header
	headerSize = 10
)

// Style bits of a YAML node.
const (
	unquotedStyle = 1 << 6
	flowStyle     = 1 << 7
)

// tags are those that have a meaning. The first stands for all others.
var tags = []string{
	"!other", "", "!!str", "!!int", "!!bool", "!!float", "!!null", "!!merge", "!!timestamp", "!!binary", blocksTag,
}

func (n node) kind() yaml.Kind     { return yaml.Kind(n[kindAt] &^ (unquotedStyle | flowStyle)) }
func (n node) has(style byte) bool { return n[kindAt]&style != 0 }
func (n node) tag() string         { return tags[n[tagAt]] }
func (n node) line() int           { return int(binary.LittleEndian.Uint32(n[lineAt:])) }
func (n node) content() []byte     { return n[headerSize:] }
func (n node) text() string        { return string(n.content()) }
func (n node) isNull() bool        { return n.kind() == yaml.ScalarNode && n.tag() == "!!null" }

// resolved returns what an alias stands for, and any other node as it is.
func (n node) resolved() node {
	if n.kind() == yaml.AliasNode {
		return n.content()
	}
	return n
}

func firstNode(content []byte) (first node, rest []byte) {
	end := headerSize + binary.LittleEndian.Uint32(content[sizeAt:])
	return content[:end:end], content[end:]
}

// items yields the items of a list, or the keys and values of a mapping in turns.
func (n node) items() iter.Seq2[int, node] {
	return func(yield func(int, node) bool) {
		var item node
		for i, rest := 0, n.content(); len(rest) > 0; i++ {
			if item, rest = firstNode(rest); !yield(i, item) {
				return
			}
		}
	}
}

// pairs yields the keys and values of a mapping.
func (n node) pairs() iter.Seq2[node, node] {
	return func(yield func(key, value node) bool) {
		var key, value node
		for rest := n.content(); len(rest) > 0; {
			key, rest = firstNode(rest)
			if value, rest = firstNode(rest); !yield(key, value) {
				return
			}
		}
	}
}

func (n node) count() (items int) {
	for range n.items() {
		items++
	}
	return items
}

func (n node) isListOfOne() bool { return n.kind() == yaml.SequenceNode && n.count() == 1 }

// builder writes nodes in the order of the document.
type builder struct{ nodes []byte }

// builderFor has room for the nodes of most texts in HCL or JSON. Growing would leave several times
// their size as garbage.
func builderFor(text []byte) builder {
	count := func(s string) int { return bytes.Count(text, []byte(s)) }
	nodes := 2 + count(",") + count(":") + count("[") + 2*(count("=")+count("{"))
	return builder{make([]byte, 0, len(text)+headerSize*min(nodes, len(text)/2))}
}

// open starts a node. Its content is all that is written until close gets the result.
func (b *builder) open(kind yaml.Kind, tag string, line int) (start int) {
	header := [headerSize]byte{kindAt: byte(kind), tagAt: byte(max(0, slices.Index(tags, tag)))}
	binary.LittleEndian.PutUint32(header[lineAt:], uint32(line))
	b.write(header[:])
	return len(b.nodes) - headerSize
}

func (b *builder) close(start int) node {
	binary.LittleEndian.PutUint32(b.nodes[start+sizeAt:], uint32(len(b.nodes)-start-headerSize))
	return b.nodes[start:]
}

func (b *builder) write(content []byte) { b.nodes = append(b.nodes, content...) }

func (b *builder) scalar(tag, text string, line int) {
	start := b.open(yaml.ScalarNode, tag, line)
	b.nodes = append(b.nodes, text...)
	b.close(start)
}
