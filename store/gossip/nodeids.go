package gossip

import "sync"

// nodeIDs remembers which member was last admitted with each node ID. memberlist checks every member
// at each exchange of state, and serf can only copy its whole list: without this index an exchange
// would cost the square of the pool's size. The zero value is ready.
type nodeIDs struct {
	mu      sync.Mutex // guards the rest
	names   map[string]string
	renamed map[string]bool // IDs that have had several names
}

// lastClaimedByOther reports whether another member than name may have the ID.
func (x *nodeIDs) lastClaimedByOther(id, name string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	last, claimed := x.names[id]
	return claimed && last != name
}

func (x *nodeIDs) claim(id, name string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.names == nil {
		x.names, x.renamed = map[string]string{}, map[string]bool{}
	}
	if last, claimed := x.names[id]; claimed && last != name {
		x.renamed[id] = true
	}
	x.names[id] = name
}

// release forgets the ID of a member that has been removed. That of a renamed one stays, because the pool may
// still have a former name, which would be shown again.
func (x *nodeIDs) release(id, name string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.names[id] == name && !x.renamed[id] {
		delete(x.names, id)
	}
}
