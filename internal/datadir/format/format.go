// Package format tells data that a newer berth wrote from corrupt data. The remedies are
// opposite: corrupt data is replaced, newer data must stay as it is.
package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
)

// ErrNewer is wrapped by all errors of this package.
var ErrNewer = errors.New("was written by a newer version of berth")

// Check refuses a version above known. what names the data.
func Check(what string, version, known uint64) error {
	if version <= known {
		return nil
	}
	return fmt.Errorf("%s %w (format %d, this version reads up to %d): use that version",
		what, ErrNewer, version, known)
}

// CheckHeader is Check for data whose first line is "<magic> <version>". Other data passes:
// its parser reports what is wrong with it.
func CheckHeader(what string, data []byte, magic string, known uint64) error {
	line, _, _ := bytes.Cut(data, []byte("\n"))
	number, found := bytes.CutPrefix(line, []byte(magic+" "))
	if !found {
		return nil
	}
	return checkNumber(what, number, known)
}

// CheckJSON is Check for a JSON object with its version in member. It decodes nothing else,
// because a newer format may give the other members new types. Other data passes.
func CheckJSON(what string, data []byte, member string, known uint64) error {
	var members map[string]json.RawMessage
	if json.Unmarshal(data, &members) != nil {
		return nil
	}
	return checkNumber(what, members[member], known)
}

func checkNumber(what string, number []byte, known uint64) error {
	version, err := strconv.ParseUint(string(number), 10, 64)
	if err != nil {
		return nil
	}
	return Check(what, version, known)
}
