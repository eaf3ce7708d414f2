package main

import "strings"

// unmistakableID is the length from which the prefix of a container's ID is no name by chance.
const unmistakableID = 8

// isIDOf reports whether name abbreviates a container's ID. A short word such as "db" does not.
func isIDOf(name, id string) bool { return len(name) >= unmistakableID && strings.HasPrefix(id, name) }

// mayBeID reports whether a name that nothing has may be tried as the prefix of a container's ID. A short one needs a
// digit: the ID of one container in 256 begins with "db".
func mayBeID(name string) bool {
	hex := strings.Trim(name, "0123456789abcdef") == ""
	return hex && (len(name) >= unmistakableID || strings.ContainsAny(name, "0123456789"))
}
