package completion

import (
	"strings"
	"unicode"
)

// typedLine is a command line up to the cursor, without its quotes and backslashes.
type typedLine struct {
	words   []string // those before current
	current string   // the word at the cursor
	quote   rune     // the quote that is still open, or 0
	// kept is the length of the start of current that bash leaves alone: it replaces only what follows an open quote,
	// or else the last = or :.
	kept int
}

// parseTypedLine splits a line as a shell does, but expands and runs nothing.
func parseTypedLine(text string) (l typedLine) {
	var word strings.Builder
	begun, escaped, quoteAt := false, false, 0
	for _, r := range text {
		switch {
		case escaped:
			escaped = false
			word.WriteRune(r)
		case r == '\\' && l.quote != '\'':
			escaped = true
		case l.quote != 0 && r == l.quote:
			l.quote = 0
		case l.quote != 0:
			word.WriteRune(r)
		case r == '\'' || r == '"':
			l.quote, quoteAt = r, word.Len()
		case r == ' ' || r == '\t' || r == '\n':
			if begun {
				l.words = append(l.words, word.String())
			}
			word.Reset()
			begun, l.kept = false, 0
			continue
		default:
			word.WriteRune(r)
			if r == '=' || r == ':' {
				l.kept = word.Len()
			}
		}
		begun = true
	}
	if l.current = word.String(); l.quote != 0 {
		l.kept = quoteAt
	}
	return l
}

// insertion returns what a shell inserts to make the current word a candidate. It is false for a candidate that does
// not match, or that cannot be written safely: whoever can register a service chooses the names.
func (l typedLine) insertion(candidate string, bash bool) (string, bool) {
	unprintable := func(r rune) bool { return !unicode.IsPrint(r) || r == unicode.ReplacementChar }
	if candidate == "" || !strings.HasPrefix(candidate, l.current) || strings.ContainsFunc(candidate, unprintable) {
		return "", false
	}
	if bash {
		candidate = candidate[l.kept:]
	}
	if l.quote != 0 { // a backslash would stay in the word
		return candidate, !strings.ContainsFunc(candidate, func(r rune) bool { return r != ' ' && specialToShell(r) })
	}
	var b strings.Builder
	for i, r := range candidate {
		home := i == 0 && r == '~' && strings.HasPrefix(l.current, "~/")
		if specialToShell(r) && !home || i == 0 && r == '=' { // zsh expands =ls
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String(), true
}

func specialToShell(r rune) bool {
	return r <= unicode.MaxASCII && !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_./:=,+", r)
}
