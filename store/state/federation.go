package state

// Pin is the cluster that a datacenter's name stands for in the federation.
type Pin struct {
	Datacenter string
	Cluster    string // its ID
}

// Pin stores p, and replaces an earlier one for its datacenter.
func (t *Tx) Pin(idx uint64, p Pin) {
	t.began(idx)
	t.insert(tablePins, joinKey(p.Datacenter), &p)
}

// Pinned returns the ID of the cluster that a datacenter's name stands for, or "".
func (r *Reader) Pinned(datacenter string) string {
	if p := get[Pin](r.db, nil, tablePins, joinKey(datacenter)); p != nil {
		return p.Cluster
	}
	return ""
}

// HasRetiredDatacenter reports whether a pin was emptied, because its datacenter's last server was removed.
func (r *Reader) HasRetiredDatacenter() bool {
	for p := range each[Pin](r.db, nil, tablePins, nil) {
		if p.Cluster == "" {
			return true
		}
	}
	return false
}
