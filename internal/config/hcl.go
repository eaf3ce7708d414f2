package config

import (
	"bytes"

	"github.com/hashicorp/hcl/hcl/scanner"
	"github.com/hashicorp/hcl/hcl/token"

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

func (d *decoder) hclDocument(text []byte, into values) {
	d.hcl = true
	if root := d.parseHCL(text); root != nil {
		d.section(root, place{table: d.table, values: into}, 0)
	}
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
