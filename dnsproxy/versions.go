package dnsproxy

import (
	"hash/fnv"
	"strings"
	"sync/atomic"

	"berth"
)

// version counts the changes of something in the catalog. An answer is stale when the version it was made from has changed.
type version struct{ atomic.Uint64 }

// versions has a version for the whole catalog, and those of services and nodes by a hash of their names. When two names share
// a version, a change of one only makes the answers for both stale.
type versions struct {
	all   version
	names [8192]version
}

// of is the version for answers about a service or node. The caller loads the version before it takes a View, so that a
// change in between makes the answer stale.
func (v *versions) of(name string) *version {
	h := fnv.New32a()
	_, _ = h.Write([]byte(strings.ToLower(name)))
	return &v.names[h.Sum32()%uint32(len(v.names))]
}

// changed counts changes of the catalog. Stale answers are built again at the next question, not here.
func (v *versions) changed(changes []berth.Change) {
	v.all.Add(1)
	for _, c := range changes {
		switch {
		case c.All:
			for i := range v.names {
				v.names[i].Add(1)
			}
		case c.Service != "":
			v.of(c.Service).Add(1)
		case c.Node != "":
			v.of(c.Node).Add(1)
		}
	}
}
