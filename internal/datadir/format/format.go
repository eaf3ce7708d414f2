// Package format tells data that a newer berth wrote from corrupt data. The remedies are
// opposite: corrupt data is replaced, newer data must stay as it is.
package format

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
)

// ErrNewer is wrapped by the errors of Check.
var ErrNewer = errors.New("was written by a newer version of berth")

// ErrForeign marks data that is in no format of berth, and so may be intact for the program that wrote it.
var ErrForeign = errors.New("was not written by berth")

// Check refuses a version above known. what names the data.
func Check(what string, version, known uint64) error {
	if version <= known {
		return nil
	}
	return fmt.Errorf("%s %w (format %d, this version reads up to %d): use that version",
		what, ErrNewer, version, known)
}

// HeaderVersion returns the version at the start of data, or 0. header has %d in its place.
func HeaderVersion(data []byte, header string) (version uint64) {
	if _, err := fmt.Fscanf(bytes.NewReader(data), header, &version); err != nil {
		return 0
	}
	return version
}

// JSONVersion returns the version in a member of a JSON object, or 0. It decodes nothing else,
// because a newer format may give the other members new types.
func JSONVersion(data []byte, member string) (version uint64) {
	var members map[string]json.RawMessage
	if json.Unmarshal(data, &members) != nil || json.Unmarshal(members[member], &version) != nil {
		return 0
	}
	return version
}
