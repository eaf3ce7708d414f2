package textfile

import (
	"encoding/json"
	"errors"
	"fmt"
)

// DecodeJSON is json.Unmarshal after Code. Its errors have the line.
func DecodeJSON(data []byte, v any) error {
	text, err := Code(data)
	if err != nil {
		return err
	}
	err = json.Unmarshal(text, v)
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
