package inventory

import "strings"

// UnmistakableID is the length from which the prefix of a container's ID is no name by chance.
const UnmistakableID = 8

// IsIDOf reports whether name abbreviates a container's ID. A short word such as "db" does not.
func IsIDOf(name, id string) bool { return len(name) >= UnmistakableID && strings.HasPrefix(id, name) }

// MayBeID reports whether a name that nothing has may be tried as the prefix of a container's ID. A short one needs a
// digit: the ID of one container in 256 begins with "db".
func MayBeID(name string) bool {
	hex := strings.Trim(name, "0123456789abcdef") == ""
	return hex && (len(name) >= UnmistakableID || strings.ContainsAny(name, "0123456789"))
}

// ParseName reads an argument that is a plain name, or SERVICE.service.DOMAIN.
func ParseName(arg string) (name, domain string, isService bool) {
	name = strings.TrimPrefix(arg, "/") // only the names of containers heed case
	if service, domain, ok := strings.Cut(strings.ToLower(name), ".service."); ok {
		return service, strings.TrimSuffix(domain, "."), true
	}
	return name, "", false
}
