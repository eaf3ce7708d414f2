package hostcert

import "slices"

// FormerHost is a host without a certificate here, which may still run an earlier state of this cluster. Unless it is
// Removed, it belongs to the lost cluster that a client has replaced by this one, and is expected to join.
type FormerHost struct {
	Identity
	IP      string `json:",omitempty"`
	Removed bool   `json:",omitempty"`
}

// maxRemoved bounds the addresses that a recovered cluster keeps calling.
const maxRemoved = 8

// FormerIn lists either the expected or the removed former hosts of a datacenter. r may be nil.
func (r *Roster) FormerIn(datacenter string, removed bool) []FormerHost {
	if r == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Former), func(h FormerHost) bool { return h.Datacenter != datacenter || h.Removed != removed })
}

func (r *Roster) dropFormer(datacenter, node string) (h FormerHost, ok bool) {
	i := slices.IndexFunc(r.Former, func(h FormerHost) bool { return h.Is(datacenter, node) })
	if i < 0 {
		return h, false
	}
	h, r.Former = r.Former[i], slices.Concat(r.Former[:i], r.Former[i+1:])
	return h, true
}

func (r *Roster) addRemoved(h FormerHost) {
	if removed := r.FormerIn(h.Datacenter, true); len(removed) >= maxRemoved {
		r.dropFormer(h.Datacenter, removed[0].Node)
	}
	h.Removed = true
	r.Former = append(slices.Clone(r.Former), h)
}
