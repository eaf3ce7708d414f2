package config

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/hcl/ast"
	"github.com/hashicorp/hcl/hcl/scanner"
	hclstrconv "github.com/hashicorp/hcl/hcl/strconv"
	"github.com/hashicorp/hcl/hcl/token"
	"gopkg.in/yaml.v3"

	"berth/internal/text/textfile"
)

// isHCL reports whether a document is HCL: by the format that it claims, or else by its first tokens.
func isHCL(format string, text []byte) bool {
	switch format {
	case "yaml", "yml", "json":
		return false
	case "hcl":
		// JSON is valid HCL, and -config-file has always read YAML under any name.
		next := hclTokens(text)
		first, second := next(), next()
		return first.Type != token.LBRACE && first.Type != token.SUB && second.Text != ":"
	}
	return startsLikeHCL(text)
}

// startsLikeHCL reports whether text starts with an assignment or a block. No YAML mapping with
// valid keys does.
func startsLikeHCL(text []byte) bool {
	next := hclTokens(text)
	key, after := next().Type, next().Type
	return (key == token.IDENT || key == token.STRING) &&
		(after == token.ASSIGN || after == token.LBRACE || after == token.STRING)
}

// hclTokens returns a function that yields the next token that is not a comment.
func hclTokens(text []byte) func() token.Token {
	s := scanner.New(text)
	s.Error = func(token.Pos, string) {} // the parser reports it
	return func() token.Token {
		for {
			if t := s.Scan(); t.Type != token.COMMENT {
				return t
			}
		}
	}
}

// hclDocument translates HCL into the nodes that YAML gives, and reads those.
func (d *decoder) hclDocument(text []byte, into values) {
	d.hcl = true
	if list := d.parseHCL(text); list != nil {
		d.section(d.hclObject(list, 1), place{table: d.table, values: into}, 0)
	}
}

// hclObject keeps repeated keys: only the option's type says whether blocks merge or form a list.
func (d *decoder) hclObject(list *ast.ObjectList, line int) *yaml.Node {
	object := &yaml.Node{Kind: yaml.MappingNode, Line: line}
	for _, item := range list.Items {
		value := d.hclValue(item.Val)
		for _, label := range slices.Backward(item.Keys[1:]) { // a "b" {} means a { b {} }
			pair := []*yaml.Node{d.hclScalar(label.Token), value}
			value = &yaml.Node{Kind: yaml.MappingNode, Line: label.Pos().Line, Content: pair}
		}
		object.Content = append(object.Content, d.hclScalar(item.Keys[0].Token), value)
	}
	return object
}

func (d *decoder) hclValue(n ast.Node) *yaml.Node {
	switch n := n.(type) {
	case *ast.ObjectType:
		return d.hclObject(n.List, n.Pos().Line)
	case *ast.ListType:
		list := &yaml.Node{Kind: yaml.SequenceNode, Line: n.Pos().Line}
		for _, item := range n.List {
			list.Content = append(list.Content, d.hclValue(item))
		}
		return list
	}
	return d.hclScalar(n.(*ast.LiteralType).Token)
}

// hclScalar converts strings and numbers itself, because Token.Value panics on bad ones.
func (d *decoder) hclScalar(t token.Token) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: t.Pos.Line, Tag: "!!str", Value: t.Text}
	switch t.Type {
	case token.BOOL:
		n.Tag = "!!bool"
	case token.FLOAT:
		n.Tag = "!!float"
	case token.HEREDOC:
		n.Value = t.Value().(string)
	case token.STRING:
		var err error
		if n.Value, err = hclstrconv.Unquote(t.Text); err != nil {
			d.fail(n.Line, `this string is not valid: write a backslash as \\, and close each ${`)
		}
	case token.NUMBER:
		number, err := strconv.ParseInt(t.Text, 0, 64)
		n.Tag, n.Value = "!!int", strconv.FormatInt(number, 10)
		switch {
		case err != nil:
			d.fail(n.Line, "%s is not a 64-bit integer: write it in double quotes", t.Text)
		case n.Value != t.Text && !strings.ContainsAny(t.Text, "xX"):
			// The file mode 0660 would silently become the mode 432.
			d.fail(n.Line, "%s is octal in HCL: remove the 0, or write it in double quotes", t.Text)
		}
	}
	return n
}

// plainHCL makes the spaces between tokens plain, and ends the last line, which a heredoc needs.
// It asks the scanner, because heredocs must stay as they are.
func plainHCL(text []byte) []byte {
	var out []byte
	ascii := isASCII(text) // and so without odd spaces
	done, next := 0, hclTokens(text)
	for t := next(); !ascii && t.Type != token.EOF; t = next() {
		at := t.Pos.Offset
		if t.Type == token.ILLEGAL && at >= done && bytes.HasPrefix(text[at:], []byte(t.Text)) {
			out = append(append(out, text[done:at]...), textfile.PlainSpaces([]byte(t.Text))...)
			done = at + len(t.Text)
		}
	}
	return append(bytes.TrimSuffix(append(out, text[done:]...), []byte("\n")), '\n')
}
