package config

import (
	"bytes"
	"slices"
	"strings"
)

// span is a run of whole entries of one YAML list or mapping.
type span struct {
	start, end int
	form       byte // [ or { in flow style; - or : in block style
	column     int  // of a block
}

// collection is a list or mapping whose end has not been read. Its span has the entries that have
// been read, but not yet put into splitter.spans.
type collection struct {
	span
	opened int
}

// splitter finds where the entries of YAML's lists and mappings begin. It interprets no value and
// reports no error: at syntax that it does not know, it stops.
type splitter struct {
	text      []byte
	size      int // that a span should have
	at        int
	lineStart int
	open      []collection // the innermost is last
	spans     []span
	aliases   int
}

// splitYAML returns spans of about size bytes that do not overlap, in order. If the mere number of
// aliases exceeds their limit, it returns the offset at which it does.
func splitYAML(text []byte, size int) (spans []span, excessAlias int) {
	// The library takes these for line breaks, or gives them no column.
	if len(text) <= size || bytes.ContainsAny(text, "\u0085\u2028\u2029\ufeff") {
		return nil, 0
	}
	s := &splitter{text: text, size: size}
	for s.skipSpace(); s.at < len(text) && len(s.open) <= maxYAMLDepth && s.token(); {
		if s.aliases > maxAliasValues {
			return nil, min(s.at, len(text))
		}
		s.skipSpace()
	}
	for len(s.open) > 0 {
		s.close()
	}
	slices.SortFunc(s.spans, func(a, b span) int { return a.start - b.start })
	return s.spans, 0
}

// maxYAMLDepth is the nesting at which the library gives up.
const maxYAMLDepth = 10_000

// is reports whether the byte at an offset from the position is one of set. Line breaks follow the text.
func (s *splitter) is(offset int, set string) bool {
	if s.at+offset >= len(s.text) {
		return strings.Contains(set, "\n")
	}
	return strings.IndexByte(set, s.text[s.at+offset]) >= 0
}

const (
	yamlSpace   = " \t\n"
	anchorBytes = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
)

func (s *splitter) startsWith(word string) bool { return bytes.HasPrefix(s.text[s.at:], []byte(word)) }

func (s *splitter) atIndicator(set string) bool { return s.is(0, set) && s.is(1, yamlSpace) }

func (s *splitter) skip(set string) {
	for ; s.at < len(s.text) && s.is(0, set); s.at++ {
		if s.text[s.at] == '\n' {
			s.lineStart = s.at + 1
		}
	}
}

func (s *splitter) skipTo(set string) {
	for s.at < len(s.text) && !s.is(0, set) {
		s.at++
	}
}

func (s *splitter) skipSpace() {
	for s.skip(yamlSpace); s.is(0, "#"); s.skip(yamlSpace) {
		s.skipTo("\n")
	}
}

func (s *splitter) innermost() span {
	if len(s.open) == 0 {
		return span{column: -1}
	}
	return s.open[len(s.open)-1].span
}

func (s span) isFlow() bool { return s.form == '[' || s.form == '{' }

// token reads an indicator or a scalar, and reports whether to go on.
func (s *splitter) token() bool {
	start, flow := s.at, s.innermost().isFlow()
	switch {
	case start == s.lineStart && (s.startsWith("---") || s.startsWith("...")) && s.is(3, yamlSpace):
		for len(s.open) > 0 {
			s.close()
		}
		s.at += 3
	case s.startsWith("%YAML"):
		s.skipTo("\n")
	case s.is(0, "%") || !flow && (s.atIndicator("?:") || s.is(0, ",]}")):
		return false
	case flow && s.is(0, "?:"):
		s.at++
	case s.is(0, ","):
		s.at++
		s.boundary(s.at)
	case s.is(0, "]}"):
		s.close()
		s.at++
	case s.is(0, "[{"):
		s.at++
		s.open = append(s.open, collection{span{start: s.at, end: s.at, form: s.text[start]}, s.at})
	case !flow && s.atIndicator("-"):
		s.blockEntry('-', start)
		s.at++
	default:
		s.scalar(flow)
	}
	return s.at > start
}

// scalar reads a value or a key, with its anchor and tag.
func (s *splitter) scalar(flow bool) {
	start, mayContinue := s.at, false
	for ; s.is(0, "&*!"); s.skip(" \t") {
		if s.is(0, "*") {
			s.aliases++
		}
		if s.at++; s.is(-1, "!") {
			s.skipTo(yamlSpace)
		}
		s.skip(anchorBytes)
	}
	switch {
	case s.is(0, "\n#[{") || flow && s.is(0, ":"):
		return
	case s.is(0, `"`):
		s.at++
		for s.skipTo(`"\`); s.is(0, `\`); s.skipTo(`"\`) {
			s.at += 2
		}
		s.at++
	case s.is(0, "'"):
		for ; s.is(0, "'"); s.at++ { // two quotes stand for one
			s.at++
			s.skipTo("'")
		}
	default:
		s.skipPlain(flow) // or the header of a block scalar
		mayContinue = true
	}
	switch s.skip(" \t"); {
	case flow:
	case s.atIndicator(":"):
		s.blockEntry(':', start)
		s.at++
	case mayContinue: // in all lines that are indented more than its key or dash
		for more := true; more; more = s.at < len(s.text) && s.at-s.lineStart > s.innermost().column {
			s.skipTo("\n")
			s.skip(yamlSpace)
		}
	}
}

func (s *splitter) skipPlain(flow bool) {
	ends := "\n"
	if flow {
		ends = ",?[]{}"
	}
	for s.at < len(s.text) && !s.is(0, ends) && !s.atIndicator(":") && !(s.is(0, yamlSpace) && s.is(1, "#")) {
		s.at++
	}
}

// blockEntry notes a dash or a key that begins at start.
func (s *splitter) blockEntry(form byte, start int) {
	column := start - s.lineStart
	// A list may have the column of its key.
	for c := s.innermost(); c.column > column || c.column == column && c.form == '-' && form == ':'; c = s.innermost() {
		s.closeAt(s.lineStart)
	}
	if c := s.innermost(); c.column == column && c.form == form {
		s.boundary(s.lineStart)
		return
	}
	// The first entry is in no span, because it may share its line with a dash.
	s.open = append(s.open, collection{span{start: -1, end: -1, form: form, column: column}, start})
}

// boundary notes that an entry of the innermost collection ends and the next begins.
func (s *splitter) boundary(at int) {
	c := &s.open[len(s.open)-1]
	if c.end < 0 || at-c.end > s.size { // a large entry has its own spans
		s.add(c.span)
		c.start = at
	}
	if c.end = at; c.end-c.start > s.size {
		s.add(c.span)
		c.start = at
	}
}

func (s *splitter) close() { s.closeAt(s.at) }

func (s *splitter) closeAt(end int) {
	c := s.open[len(s.open)-1]
	if s.open = s.open[:len(s.open)-1]; end-c.opened > s.size {
		s.add(c.span)
	}
}

func (s *splitter) add(entries span) {
	if entries.end > entries.start {
		s.spans = append(s.spans, entries)
	}
}
