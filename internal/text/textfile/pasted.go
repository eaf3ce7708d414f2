package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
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
		if match[0] <= unicode.MaxASCII {
			return match
		}
		return plainEverywhere(match)
	})
}

// plainEverywhere is PlainSpaces for text without strings and comments.
func plainEverywhere(text []byte) []byte {
	return bytes.Map(func(r rune) rune {
		switch {
		case strings.ContainsRune(zeroWidth, r):
			return -1
		case strings.ContainsRune(oddSpaces, r):
			return ' '
		}
		return r
	}, text)
}

// Plain is Clean, then PlainSpaces.
func Plain(data []byte) []byte { return PlainSpaces(Clean(data)) }

// Code prepares JSON, or HCL without heredocs, for its parser: it is Plain, but refuses what would
// take a guess: a curly quote outside strings and comments, and a string that is not UTF-8.
func Code(data []byte) ([]byte, error) {
	text := Plain(data)
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("```")) {
		return nil, errors.New("the text starts with Markdown's ```: remove that line and the last")
	}
	if utf8.Valid(text) && !bytes.ContainsAny(text, curlyQuotes) {
		return text, nil
	}
	for _, at := range quoteOrVerbatim.FindAllIndex(text, -1) {
		switch match := text[at[0]:at[1]]; {
		case match[0] > unicode.MaxASCII:
			return nil, fmt.Errorf(`line %d has the curly quote %s: write "`, lineAt(text, at[0]), match)
		case match[0] == '"' && !utf8.Valid(match):
			return nil, fmt.Errorf("line %d is not UTF-8: save the file as UTF-8", lineAt(text, at[0]))
		}
	}
	return text, nil
}

func lineAt(text []byte, offset int) int {
	return 1 + bytes.Count(text[:min(offset, len(text))], []byte("\n"))
}
