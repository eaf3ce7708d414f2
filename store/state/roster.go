package state

// Roster is the list of hosts with certificates, and their authority. The state only keeps it.
type Roster struct {
	Version uint64
	JSON    []byte
}

// SetRoster replaces the roster.
func (t *Tx) SetRoster(idx uint64, r Roster) {
	t.began(idx)
	t.insert(tableRoster, globalsKey(), &r)
}

// Roster returns nil in a cluster without host certificates.
func (r *Reader) Roster() *Roster { return get[Roster](r.db, nil, tableRoster, globalsKey()) }
