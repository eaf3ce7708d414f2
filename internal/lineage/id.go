package lineage

import "strings"

// Origin returns the part of a cluster ID that a recovery by peers.json keeps. Whatever must
// outlast a recovery, such as a join token or another datacenter's trust, is bound to it.
func Origin(id string) string {
	origin, _, _ := strings.Cut(id, ".")
	return origin
}
