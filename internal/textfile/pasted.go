package textfile

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

const (
	// verbatim matches the strings and comments of JSON and HCL.
	verbatim    = `"(?:[^"\\\n]|\\.)*"|#.*|//.*|(?s:/\*.*?\*/)`
	zeroWidth   = "\u200b\u200e\u200f\u2060" + bom
	oddSpaces   = "\u00a0\u2002\u2003\u2007\u2009\u202f\u3000" + zeroWidth
	curlyQuotes = "“”„‘’"
)

var (
	spaceOrVerbatim = regexp.MustCompile(verbatim + "|[" + oddSpaces + "]")
	quoteOrVerbatim = regexp.MustCompile(verbatim + "|[" + curlyQuotes + "]")
)

// PlainSpaces makes no-break spaces and the like plain, and drops zero-width characters. Strings
// in double quotes and comments stay as they are; it knows no heredocs. text must be Clean.
func PlainSpaces(text []byte) []byte {
	if !bytes.ContainsAny(text, oddSpaces) {
		return text
	}
	return spaceOrVerbatim.ReplaceAllFunc(text, func(match []byte) []byte {
		switch {
		case match[0] <= unicode.MaxASCII:
			return match
		case strings.Contains(zeroWidth, string(match)):
			return nil
		}
		return []byte{' '}
	})
}

// Code prepares JSON, or HCL without heredocs, for its parser: Clean, then PlainSpaces. A curly
// quote outside strings and comments is an error, because the end of that string would be a guess.
func Code(data []byte) ([]byte, error) {
	text := PlainSpaces(Clean(data))
	if !bytes.ContainsAny(text, curlyQuotes) {
		return text, nil
	}
	for _, at := range quoteOrVerbatim.FindAllIndex(text, -1) {
		if text[at[0]] > unicode.MaxASCII {
			line := 1 + bytes.Count(text[:at[0]], []byte("\n"))
			return nil, fmt.Errorf(`line %d has the curly quote %s: write "`, line, text[at[0]:at[1]])
		}
	}
	return text, nil
}
