// Package plain makes foreign text safe for terminals, by escaping control characters.
package plain

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// isControl tells whether c controls a terminal instead of being shown: it moves the cursor, changes colours, erases text, or
// changes the direction of text.
func isControl(c rune) bool {
	return unicode.IsControl(c) || unicode.Is(unicode.Bidi_Control, c) || c == '\u2028' || c == '\u2029'
}

// Is tells whether any terminal shows s unchanged, on one line.
func Is(s string) bool { return utf8.ValidString(s) && !strings.ContainsFunc(s, isControl) }

// Printable reports whether s is UTF-8 with only printable characters, as the API requires of a
// path. It is stricter than Is.
func Printable(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) })
}

// Line escapes control characters, also line ends and tabs.
func Line(s string) string { return escape(s, "") }

// Text escapes control characters except line ends and tabs. JSON keeps its meaning.
func Text(s string) string { return escape(s, "\n\t") }

func escape(s, keep string) string {
	if Is(s) {
		return s
	}
	var out strings.Builder
	for len(s) > 0 {
		c, n := utf8.DecodeRuneInString(s)
		switch {
		case c == utf8.RuneError && n == 1:
			fmt.Fprintf(&out, `\x%02x`, s[0])
		case !isControl(c) || strings.ContainsRune(keep, c):
			out.WriteString(s[:n])
		case c == '\n':
			out.WriteString(`\n`)
		case c == '\t':
			out.WriteString(`\t`)
		case c < ' ':
			fmt.Fprintf(&out, `\x%02x`, c)
		default:
			fmt.Fprintf(&out, `\u%04x`, c)
		}
		s = s[n:]
	}
	return out.String()
}

// NewWriter returns a writer that passes everything through Text to w.
func NewWriter(w io.Writer) io.Writer { return &writer{w: w} }

type writer struct {
	w    io.Writer
	rest []byte // the first bytes of a character whose end is not written yet
}

func (w *writer) Write(p []byte) (int, error) {
	text := append(w.rest, p...)
	end := len(text)
	for i := max(0, end-utf8.UTFMax+1); i < end; i++ {
		if utf8.RuneStart(text[i]) && !utf8.FullRune(text[i:]) {
			end = i
		}
	}
	w.rest = append([]byte(nil), text[end:]...)
	if _, err := io.WriteString(w.w, Text(string(text[:end]))); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Each returns the text of each item.
func Each[T any](list []T, text func(T) string) []string {
	var texts []string
	for _, x := range list {
		texts = append(texts, text(x))
	}
	return texts
}

// Some lists the first items and counts the others: "a, b, and 3 more".
func Some[T any](list []T, most int, text func(T) string) string {
	shown := Each(list[:min(most, len(list))], text)
	if more := len(list) - most; more > 0 {
		shown = append(shown, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(shown, ", ")
}
