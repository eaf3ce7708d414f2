package berth

import "uuid"

// NewUUID makes a random UUID (version 4 of RFC 9562).
func NewUUID() string { return uuid.NewV4().String() }

// IsUUID tells whether s has the form of a UUID, in upper or lower case.
func IsUUID(s string) bool {
	if len(s) != 36 {
		return false
	}
	for i := range len(s) {
		switch c := s[i]; {
		case i == 8 || i == 13 || i == 18 || i == 23:
			if c != '-' {
				return false
			}
		case c >= '0' && c <= '9', c >= 'a' && c <= 'f', c >= 'A' && c <= 'F':
		default:
			return false
		}
	}
	return true
}
