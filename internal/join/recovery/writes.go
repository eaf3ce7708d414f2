package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"berth/internal/join/clusterid"
	"berth/internal/text/plain"
)

// Writes counts, by kind, the data of users that one side of a fork has and the other lacks.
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
		return "1 " + Singular(c.Kind)
	}
	return fmt.Sprintf("%d %s", c.N, c.Kind)
}

// Singular is that of a kind.
func Singular(kind string) string {
	return strings.TrimSuffix(strings.Replace(kind, "ies", "y", 1), "s")
}

// With counts more rows. Programs written for 0.5.0 leave the number out, which means one.
func (w Writes) With(kind string, rows ...int) Writes {
	n := 1
	if len(rows) > 0 {
		n = rows[0]
	}
	i := slices.IndexFunc(w, func(c Count) bool { return c.Kind == kind })
	if i < 0 {
		return append(w, Count{kind, n})
	}
	w[i].N += n
	return w
}

// Inventory has a cluster's data of users without its content, by a hash of each row's name.
type Inventory map[string]Row

// Row is an entry of an Inventory.
type Row struct {
	Hash  string `json:"H,omitempty"` // "" if it was deleted
	Index uint64 `json:"I"`           // of its last change

	// 0.5.0 leaves these out.
	Kind    string `json:"T,omitempty"`
	Key     string `json:"K,omitempty"` // unique within the kind
	Name    string `json:"N,omitempty"` // for people, if the key is an ID
	Created uint64 `json:"C,omitempty"`
}

// Predates reports whether the row is known to have existed at an index.
func (r Row) Predates(index uint64) bool { return cmp.Or(r.Created, r.Index) <= index }

// Baseline is the cluster with which a server's data is compared.
type Baseline struct {
	Since uint64    // the last index that both have in common
	Rows  Inventory // nil if unknown; then only Since counts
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
	Writes  Writes
	Revoked []Row             // the other side's tokens that this side has deleted, each with its Kind in Writes
	Report  []string          // for each difference, a shell comment and the commands that repeat it
	Files   map[string][]byte // by name; none that would be empty
}

// PendingFile marks raft files that await their export. One that is older than ExportTime is a problem.
const PendingFile, ExportTime = "pending-export.json", 5 * time.Minute

// The files of a Salvage.
const (
	ReportFile       = "differences.sh"
	NewKeysFile      = "new-keys.json"      // changed on this side only
	DisputedKeysFile = "disputed-keys.json" // the other side has changed them too, or may have deleted them
	AllKeysFile      = "all-keys.json"
	SnapshotFile     = "state.snap"
)
