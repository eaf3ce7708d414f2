package dnsmasq

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"berth/internal/text/textfile"
)

// line is a directive without its quotes, escapes and comment.
type line struct {
	name     string
	hasValue bool
	raw      []string // the value, split at the commas outside quotes
}

// value is all that follows "=".
func (l line) value() string { return strings.Join(l.raw, ",") }

// fields is raw without the spaces around commas. It has at least one item.
func (l line) fields() []string {
	fields := make([]string, max(len(l.raw), 1))
	for i, f := range l.raw {
		fields[i] = strings.TrimSpace(f)
	}
	return fields
}

var escapes = map[byte]byte{
	'"': '"', '\\': '\\', 't': '\t', 'n': '\n', 'r': '\r', 'b': '\b', 'e': 0x1b,
}

// parseLine splits a line. Outside quotes, # begins a comment at the start or after white space:
// in 127.0.0.1#8600 it does not.
func parseLine(text string) (l line, err error) {
	var field []byte
	spaces := 1   // read since the last other character; the start of the line counts as one
	start := true // nothing of the name, or of the value, was read yet
	for text != "" {
		_, size := utf8.DecodeRuneInString(text)
		char := text[:size]
		text = text[size:]
		if size > 1 {
			char = string(textfile.PlainSpaces([]byte(char)))
		}
		switch {
		case char == "":
			continue
		case len(char) == 1 && strings.Contains(" \t\n\v\f", char):
			spaces++
			continue
		case char == "#" && spaces > 0:
			text = ""
			continue
		case char == "=" && !l.hasValue:
			l.name, l.hasValue = string(field), true
			field, spaces, start = nil, 0, true
			continue
		case size > 1 && strings.Contains("“”„", char):
			return l, fmt.Errorf(`the curly quote %s is no quote: write "`, char)
		}
		if !start {
			field = append(field, strings.Repeat(" ", spaces)...)
		}
		spaces, start = 0, false
		switch {
		case char == `"`:
			if field, text, err = appendQuoted(field, text); err != nil {
				return l, err
			}
		case char == "," && l.hasValue:
			l.raw, field = append(l.raw, string(field)), nil
		default:
			field = append(field, char...)
		}
	}
	if l.hasValue {
		l.raw = append(l.raw, string(field))
	} else {
		l.name = string(field)
	}
	return l, nil
}

// appendQuoted reads text up to the closing quote. An unknown escape keeps its backslash.
func appendQuoted(field []byte, text string) (_ []byte, rest string, err error) {
	for i := 0; i < len(text); i++ {
		c := text[i]
		if c == '"' {
			return field, text[i+1:], nil
		}
		if c == '\\' && i+1 < len(text) && escapes[text[i+1]] != 0 {
			i++
			c = escapes[text[i]]
		}
		field = append(field, c)
	}
	return nil, "", errors.New(`the closing " is missing`)
}
