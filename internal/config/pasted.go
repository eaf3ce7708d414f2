package config

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"gopkg.in/yaml.v3"

	"berth/internal/text/textfile"
)

// What web pages and word processors leave in a text.
const (
	curlyQuotes = "“”„‘’"
	oddSpace    = `[\x{a0}\x{2000}-\x{200b}\x{202f}\x{2060}\x{3000}\x{feff}]`

	curlyQuoteFound = `a curly quote: write "`
	oddSpaceFound   = "a no-break or zero-width space: write a plain space"
	notUTF8         = "this line is not UTF-8: save the file as UTF-8"
)

var (
	spaceAsSyntax = regexp.MustCompile(`^-?` + oddSpace + `|` + oddSpace + `(#|$)`)
	spaceInPair   = regexp.MustCompile(`:` + oddSpace)
	curlyQuoted   = regexp.MustCompile(`^[` + curlyQuotes + `].*["'` + curlyQuotes + `]$`)
	curlyOpened   = regexp.MustCompile(`^[` + curlyQuotes + `]`)
	curlyJoint    = regexp.MustCompile(`”\s*[,:=]\s*“`)
	spaceAtEnd    = regexp.MustCompile(`^` + oddSpace + `|` + oddSpace + `$`)
	slashComment  = regexp.MustCompile(`(^|\s)(//(\s|.*")|/\*\s.*\*/)|\s//`)
)

// checkUnquoted reports unquoted YAML values that have swallowed what was meant as syntax.
func (d *decoder) checkUnquoted(n *yaml.Node, inFlow bool) {
	for _, child := range n.Content {
		d.checkUnquoted(child, n.Style&yaml.FlowStyle != 0)
	}
	switch text := n.Value; {
	case n.Kind != yaml.ScalarNode || n.Style != 0:
	case isASCII([]byte(text)) && !strings.Contains(text, "/"): // spares the regular expressions
	case spaceAsSyntax.MatchString(text) || inFlow && spaceInPair.MatchString(text):
		d.fail(n.Line, "this line has %s", oddSpaceFound)
	case curlyQuoted.MatchString(text) || inFlow && curlyOpened.MatchString(text):
		d.fail(n.Line, "this line has %s", curlyQuoteFound)
	case inFlow && slashComment.MatchString(text):
		d.fail(n.Line, "this is YAML and not valid JSON, so a comment must start with #")
	}
}

// checkPasted warns of a valid string that is unlikely to be meant so. It stays as it is.
func (d *decoder) checkPasted(n *yaml.Node, path string) {
	switch {
	case isASCII([]byte(n.Value)):
	case curlyJoint.MatchString(n.Value):
		d.warn(n.Line, `%s is one string with curly quotes in it: write " if it is meant to be several`, path)
	case spaceAtEnd.MatchString(n.Value):
		d.warn(n.Line, "%s begins or ends with a no-break or zero-width space", path)
	}
}

// explainYAML adds the likely cause of a document's problems, if that cannot be seen in an editor.
func (d *decoder) explainYAML(text []byte) {
	named := func(problem string) bool { return strings.Contains(problem, oddSpaceFound) }
	if len(d.problems) == 0 || slices.ContainsFunc(d.problems, named) {
		return
	}
	if line := lineNotUTF8(text); line > 0 {
		d.fail(line, notUTF8)
	}
	odd := func(line []byte) bool { return !bytes.Equal(line, textfile.PlainSpaces(line)) }
	if line := firstLine(text, odd); line > 0 {
		d.fail(line, "this line has %s", oddSpaceFound)
	}
}

// quoteHint names a curly quote in the line of a syntax error.
func quoteHint(text []byte, line int) string {
	for content := range bytes.Lines(text) {
		if line--; line == 0 && bytes.ContainsAny(content, curlyQuotes) {
			return fmt.Sprintf(" (this line has %s)", curlyQuoteFound)
		}
	}
	return ""
}

func isASCII(text []byte) bool {
	return !slices.ContainsFunc(text, func(b byte) bool { return b >= utf8.RuneSelf })
}

func lineNotUTF8(text []byte) int {
	return firstLine(text, func(line []byte) bool { return !utf8.Valid(line) })
}

// firstLine returns the number of the first line that matches, or 0.
func firstLine(text []byte, matches func([]byte) bool) int {
	number := 0
	for line := range bytes.Lines(text) {
		if number++; matches(line) {
			return number
		}
	}
	return 0
}
