package recovery

import (
	"fmt"
	"strings"

	"berth/internal/join/clusterid"
	"berth/internal/text/plain"
)

// Writes counts, by kind, the data of users that a cluster has changed since some point.
type Writes []Count

// Count is an entry of Writes.
type Count struct {
	Kind string // in the plural, such as "keys"
	N    int
}

// String is as "278 keys, 1 policy".
func (w Writes) String() string {
	if len(w) == 0 {
		return "nothing"
	}
	return strings.Join(plain.Each(w, Count.String), ", ")
}

func (c Count) String() string {
	if c.N == 1 {
		return "1 " + strings.TrimSuffix(strings.Replace(c.Kind, "ies", "y", 1), "s")
	}
	return fmt.Sprintf("%d %s", c.N, c.Kind)
}

// When completes "they parted". It is the same in every time zone.
func When(p clusterid.Point) string {
	if p.Time.IsZero() {
		return "at an unknown time"
	}
	return "at " + p.Time.UTC().Format("2006-01-02 15:04:05 MST")
}

// Salvage is a server's data in the forms that commands read.
type Salvage struct {
	Writes Writes
	Files  map[string][]byte // by name; none that would be empty
}

// The files of a Salvage.
const (
	NewKeysFile  = "new-keys.json" // the keys among Writes, for `berth kv import`
	AllKeysFile  = "all-keys.json"
	SnapshotFile = "state.snap"
)
