package hostcert

import "slices"

// FormerHost is a host of the lost cluster that a client has replaced by a new one. It has no certificate here.
type FormerHost struct {
	Identity
	IP string `json:",omitempty"`
}

// FormerIn lists the former hosts of a datacenter. r may be nil.
func (r *Roster) FormerIn(datacenter string) []FormerHost {
	if r == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Former), func(h FormerHost) bool { return h.Datacenter != datacenter })
}

// dropFormer reports whether the node was a former host.
func (r *Roster) dropFormer(datacenter, node string) bool {
	before := len(r.Former)
	r.Former = slices.DeleteFunc(slices.Clone(r.Former), func(h FormerHost) bool { return h.Is(datacenter, node) })
	return len(r.Former) < before
}
