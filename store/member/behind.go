package member

import "berth"

// TagBehind says that the catalog may have instances that the member no longer has: it has only just started, or its
// changes have been waiting. Releases up to 0.4.0 ignore it.
const TagBehind = "behind"

// Vouches reports whether a member is alive, and stands by the catalog's rows of its node.
func Vouches(m berth.Member) bool { return m.Status == berth.MemberAlive && m.Tags[TagBehind] == "" }
