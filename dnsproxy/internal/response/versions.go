package response

import (
	"hash/fnv"
	"strings"
	"sync/atomic"

	"berth"
)

// Version counts the changes of something in the catalog. An answer is stale when the version it was made from has changed.
type Version struct{ atomic.Uint64 }

// Versions has a version for the whole catalog, and those of services and nodes by a hash of their names. When two names share
// a version, a change of one only makes the answers for both stale.
type Versions struct {
	All   Version
	names [8192]Version
}

// Of is the version for answers about a service or node. The caller loads the version before it takes a View, so that a
// change in between makes the answer stale.
func (v *Versions) Of(name string) *Version {
	h := fnv.New32a()
	_, _ = h.Write([]byte(strings.ToLower(name)))
	return &v.names[h.Sum32()%uint32(len(v.names))]
}

// Changed counts changes of the catalog. Stale answers are built again at the next question, not here.
func (v *Versions) Changed(changes []berth.Change) {
	v.All.Add(1)
	for _, c := range changes {
		switch {
		case c.All:
			for i := range v.names {
				v.names[i].Add(1)
			}
		case c.Service != "":
			v.Of(c.Service).Add(1)
		case c.Node != "":
			v.Of(c.Node).Add(1)
		}
	}
}
