package config

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"slices"

	"gopkg.in/yaml.v3"
)

// pieceSize is about how much YAML the library gets at once. It has no streaming interface, and
// its tree can take a hundred times the bytes of the text.
const pieceSize = 64 << 10

// piece is a span that has been parsed by itself.
type piece struct {
	entries node // a list or a mapping
	extent  extent
}

// pieces are found by the random word that has taken their place in the document.
type pieces map[string]piece

// cutPieces parses spans of text, and returns the rest, in which lines keep their numbers. A span
// stays in the rest if it has an error, or an anchor or alias that may reach beyond it.
func cutPieces(text []byte, spans []span) (rest []byte, cut pieces) {
	cut = pieces{}
	done, lines, aliased := 0, 0, aliasNames(text)
	for _, s := range spans {
		lines += newlines(text[done:s.start])
		rest, done = append(rest, text[done:s.start]...), s.start
		word, entries := "piece"+rand.Text(), text[s.start:s.end]
		document, placeholder := s.detach(entries, word)
		root, second, err := yamlRoots(document)
		if err != nil || root == nil || second != nil || hasAnchor(root, aliased) {
			continue
		}
		size, _ := (&aliasMeter{anchors: map[*yaml.Node]extent{}}).measure(root)
		size.values-- // the collection itself is in the rest
		cut[word] = piece{new(builder).fromYAML(root, lines, nil), size}
		lines += newlines(entries)
		rest, done = append(rest, placeholder...), s.end
	}
	return append(rest, text[done:]...), cut
}

// detach returns the entries of s as a document, and one entry to take their place.
func (s span) detach(entries []byte, word string) (document, placeholder []byte) {
	breaks := bytes.Repeat([]byte("\n"), newlines(entries))
	switch s.form {
	case '[':
		return fmt.Appendf(nil, "[%s]", entries), fmt.Appendf(nil, "%s,%s ", word, breaks)
	case '{':
		return fmt.Appendf(nil, "{%s}", entries), fmt.Appendf(nil, "%s,%s ", word, breaks)
	case '-':
		return entries, fmt.Appendf(nil, "%*s- %s%s", s.column, "", word, breaks)
	}
	return entries, fmt.Appendf(nil, "%*s%s: 0%s", s.column, "", word, breaks)
}

// aliasNames returns all words that follow a star, even in a string or a comment.
func aliasNames(text []byte) map[string]bool {
	names := map[string]bool{}
	for after := range bytes.SplitSeq(text, []byte("*")) {
		names[string(after[:len(after)-len(bytes.TrimLeft(after, anchorBytes))])] = true
	}
	delete(names, "")
	return names
}

func hasAnchor(n *yaml.Node, names map[string]bool) bool {
	return names[n.Anchor] || slices.ContainsFunc(n.Content, func(c *yaml.Node) bool { return hasAnchor(c, names) })
}

// locate counts the placeholders that are whole entries of the right kind of collection. In a
// mapping it removes their values, so that each is one node.
func (all pieces) locate(n *yaml.Node) (found int) {
	kept := n.Content[:0]
	for i := 0; i < len(n.Content); i++ {
		child := n.Content[i]
		kept = append(kept, child)
		switch p, ok := all[child.Value]; {
		case !ok || child.Style != 0 || p.entries.kind() != n.Kind:
			found += all.locate(child)
		case n.Kind == yaml.SequenceNode:
			found++
		case i%2 == 0:
			found++
			i++
		}
	}
	n.Content = kept
	return found
}

// fromYAML writes n with its aliases and placeholders expanded. lines is added to the line numbers.
func (b *builder) fromYAML(n *yaml.Node, lines int, cut pieces) node {
	start := b.open(n.Kind, n.Tag, n.Line+lines)
	if n.Style == 0 {
		b.nodes[start+kindAt] |= unquotedStyle
	} else if n.Style&yaml.FlowStyle != 0 {
		b.nodes[start+kindAt] |= flowStyle
	}
	if n.Kind == yaml.AliasNode {
		b.fromYAML(n.Alias, lines, cut)
	} else {
		b.write([]byte(n.Value))
	}
	for _, child := range n.Content {
		if p, ok := cut[child.Value]; ok {
			b.write(p.entries.content())
		} else {
			b.fromYAML(child, lines, cut)
		}
	}
	return b.close(start)
}

// size is the bytes of all nodes in the pieces.
func (all pieces) size() (n int) {
	for _, p := range all {
		n += len(p.entries)
	}
	return n
}
