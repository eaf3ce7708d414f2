package gossip

import "sync"

// nodeIDs remembers which member was last admitted with each node ID. memberlist checks every member
// at each exchange of state, and serf can only copy its whole list: without this index an exchange
// would cost the square of the pool's size. The zero value is ready.
type nodeIDs struct {
	mu    sync.Mutex // guards names
	names map[string]string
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
		x.names = map[string]string{}
	}
	x.names[id] = name
}

// release forgets the ID of a member that has been removed.
func (x *nodeIDs) release(id, name string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.names[id] == name {
		delete(x.names, id)
	}
}
