package textfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"

	"berth/internal/text/jsonerr"
)

const jsonString = `"(?:[^"\\\n]|\\.)*"`

var (
	stringOrComment       = regexp.MustCompile(jsonString + `|#.*|//.*|(?s:/\*.*?\*/)`)
	stringOrTrailingComma = regexp.MustCompile(jsonString + `|,\s*[\]}]`)
)

// StrictJSON removes what people add to JSON: comments, trailing commas and no-break spaces.
// Lines keep their numbers. text must be Clean.
func StrictJSON(text []byte) []byte {
	if json.Valid(text) { // many times faster than the regular expressions
		return text
	}
	text = stringOrComment.ReplaceAllFunc(PlainSpaces(text), func(match []byte) []byte {
		if match[0] == '"' {
			return match
		}
		return append(bytes.Repeat([]byte("\n"), lineAt(match, len(match))-1), ' ')
	})
	return stringOrTrailingComma.ReplaceAllFunc(text, func(match []byte) []byte {
		return bytes.TrimPrefix(match, []byte(","))
	})
}

// DecodeJSON is json.Unmarshal after Code and StrictJSON. Its errors have the line.
func DecodeJSON(data []byte, v any) error {
	text, err := Code(data)
	if err != nil {
		return err
	}
	text = StrictJSON(text)
	err = jsonerr.ByFields(json.Unmarshal(text, v), v)
	var syntax *json.SyntaxError
	var mismatch *json.UnmarshalTypeError
	switch {
	case errors.As(err, &syntax):
		return fmt.Errorf("line %d: %w", lineAt(text, int(syntax.Offset)), err)
	case errors.As(err, &mismatch):
		return fmt.Errorf("line %d: %w", lineAt(text, int(mismatch.Offset)), err)
	}
	return err
}
