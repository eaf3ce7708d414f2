package config

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/hcl/scanner"
	hclstrconv "github.com/hashicorp/hcl/hcl/strconv"
	"github.com/hashicorp/hcl/hcl/token"
	"gopkg.in/yaml.v3"
)

// hclParser makes nodes of the tokens of HCL's scanner. The library's parser takes 100 bytes for a
// value, recurses without a limit, and drops some malformed keys without an error.
type hclParser struct {
	builder
	d       *decoder
	text    []byte
	scanner *scanner.Scanner
	token   token.Token // the next one; EOF after a syntax error
	depth   int
	failed  bool
}

// parseHCL returns nil after a syntax error.
func (d *decoder) parseHCL(text []byte) node {
	if bytes.IndexByte(text, 0) >= 0 {
		d.fail(1, "the file has NUL bytes, as UTF-16 has: save it as UTF-8")
		return nil
	}
	if line := lineNotUTF8(text); line > 0 {
		d.fail(line, notUTF8)
		return nil
	}
	p := &hclParser{builder: builderFor(text), d: d, text: text, scanner: scanner.New(text)}
	p.scanner.Error = func(at token.Pos, message string) { p.fail(at, "%s", message) }
	p.take()
	root := p.open(yaml.MappingNode, "", 1)
	if p.members(); !p.at(token.EOF) {
		p.fail(p.token.Pos, "this %s closes nothing", p.token.Text)
	}
	if p.failed {
		return nil
	}
	return p.close(root)
}

// fail reports the first syntax error, and ends the input.
func (p *hclParser) fail(at token.Pos, format string, args ...any) {
	if !p.failed {
		p.d.fail(at.Line, "%s%s", fmt.Sprintf(format, args...), quoteHint(p.text, at.Line))
	}
	p.failed, p.token.Type = true, token.EOF
}

func (p *hclParser) at(types ...token.Type) bool { return slices.Contains(types, p.token.Type) }

func (p *hclParser) atEnd() bool { return p.at(token.EOF, token.RBRACE, token.RBRACK) }

// take returns the next token that is not a comment.
func (p *hclParser) take() token.Token {
	taken := p.token
	for p.token = p.scanner.Scan(); p.at(token.COMMENT); {
		p.token = p.scanner.Scan()
	}
	if p.failed {
		p.token.Type = token.EOF
	}
	return taken
}

// members keeps repeated keys: only the option's type says whether blocks merge or form a list.
func (p *hclParser) members() {
	for !p.atEnd() {
		if p.member(); p.at(token.COMMA) {
			p.take()
		}
	}
}

func (p *hclParser) member() {
	if !p.at(token.IDENT, token.STRING) {
		p.fail(p.token.Pos, "expected a key, got: %s", p.token.Type)
		return
	}
	key := p.take()
	if p.literal(key); p.at(token.ASSIGN) {
		if assign := p.take(); !p.value() {
			p.fail(assign.Pos, "a value must follow =; write text in double quotes")
		}
		return
	}
	var labels []int // a "b" {} means a { b {} }
	for p.at(token.IDENT, token.STRING) {
		labels = append(labels, p.open(yaml.MappingNode, "", p.token.Pos.Line))
		p.literal(p.take())
	}
	if !p.at(token.LBRACE) {
		p.fail(key.Pos, "= or { must follow a key")
	}
	p.value()
	for _, label := range labels {
		p.close(label)
	}
}

// value reports whether a value comes next, and reads it.
func (p *hclParser) value() bool {
	switch p.token.Type {
	case token.LBRACE:
		p.nested("object", yaml.MappingNode, p.members, token.RBRACE)
	case token.LBRACK:
		p.nested("list", yaml.SequenceNode, p.items, token.RBRACK)
	case token.BOOL, token.NUMBER, token.FLOAT, token.STRING, token.HEREDOC:
		p.literal(p.take())
	default:
		return false
	}
	return true
}

func (p *hclParser) nested(what string, kind yaml.Kind, content func(), closer token.Type) {
	opener := p.take()
	if p.depth++; p.depth > maxDepth {
		p.fail(opener.Pos, "this is nested too deeply: the limit is %d levels", maxDepth)
	}
	start := p.open(kind, "", opener.Pos.Line)
	content()
	p.close(start)
	p.depth--
	if end := p.take(); end.Type == token.EOF {
		p.fail(end.Pos, "%s expected closing %s got: EOF", what, closer)
	} else if end.Type != closer {
		p.fail(opener.Pos, "this %s is not closed before the %s in line %d", opener.Text, end.Text, end.Pos.Line)
	}
}

// items allows spare commas, and none after a list, as the library does.
func (p *hclParser) items() {
	for !p.atEnd() {
		switch first := p.token; {
		case first.Type == token.COMMA:
			p.take()
		case !p.value():
			p.fail(first.Pos, "expected an item of a list, got: %s; write text in double quotes", first.Type)
		case first.Type != token.LBRACK && !p.at(token.COMMA) && !p.atEnd():
			p.fail(p.token.Pos, "expected a comma or the end of the list, got: %s", p.token.Type)
		}
	}
}

// literal converts strings and numbers itself, because Token.Value panics on bad ones.
func (p *hclParser) literal(t token.Token) {
	tag, text, line := "!!str", t.Text, t.Pos.Line
	switch t.Type {
	case token.BOOL:
		tag = "!!bool"
	case token.FLOAT:
		tag = "!!float"
	case token.HEREDOC:
		text = t.Value().(string)
	case token.STRING:
		var err error
		if text, err = hclstrconv.Unquote(t.Text); err != nil {
			p.d.fail(line, `this string is not valid: write a backslash as \\, and close each ${`)
		}
	case token.NUMBER:
		number, err := strconv.ParseInt(t.Text, 0, 64)
		tag, text = "!!int", strconv.FormatInt(number, 10)
		switch {
		case err != nil:
			p.d.fail(line, "%s is not a 64-bit integer: write it in double quotes", t.Text)
		case text != t.Text && !strings.ContainsAny(t.Text, "xX"):
			// The file mode 0660 would silently become the mode 432.
			p.d.fail(line, "%s is octal in HCL: remove the 0, or write it in double quotes", t.Text)
		}
	}
	p.scalar(tag, text, line)
}
