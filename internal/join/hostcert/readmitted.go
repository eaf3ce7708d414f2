package hostcert

import "slices"

// Adopt replaces the roster by a later one. That may come from the other side of a recovery, and list hosts which this side
// has removed meanwhile: a server keeps those in Readmitted, until a roster has them revoked again, and has new keys.
func (c *Credentials) Adopt(next *Roster) {
	removed := slices.Clone(c.Readmitted)
	if old := c.Roster; old != nil && old.ID == next.ID && old.AuthorityKey != nil {
		for _, h := range old.Revoked {
			// Each side takes the other's servers for lost, so their removal must not decide which side stays.
			otherSide := h.Server && (next.Primary == old.Primary || h.Datacenter == next.Primary)
			if _, listed := next.WithKey(h.Key); listed && !otherSide && old.Removed(h.Datacenter, h.Node) {
				removed = append(removed, h.Key)
			}
		}
	}
	c.Roster, c.Readmitted = next, slices.DeleteFunc(removed, func(key PublicKey) bool {
		_, listed := next.WithKey(key)
		h, _ := find(next.Revoked, func(h Host) bool { return h.Key == key })
		return !listed && !slices.ContainsFunc(next.Removing, func(id Identity) bool { return h.Is(id.Datacenter, id.Node) })
	})
}
