package proxied

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"berth"
)

// maxDigests fit into a value of the metadata.
const maxDigests = 50

// EncodePaths returns the value of MetaPaths for sorted paths.
func EncodePaths(paths []string) string {
	if len(paths) > maxDigests {
		paths = []string{strings.Join(paths, "\n")}
	}
	var digests []string
	for _, path := range paths {
		sum := sha256.Sum256([]byte(path))
		digests = append(digests, hex.EncodeToString(sum[:4]))
	}
	return strings.Join(digests, " ")
}

var rootPaths = EncodePaths([]string{""})

// HasRoot reports whether the instance with this metadata serves all paths of its name that no other one has.
func HasRoot(meta map[string]string) bool { return cmp.Or(meta[MetaPaths], rootPaths) == rootPaths }

// Paths has the digests of the paths that each node serves of one name.
type Paths map[string][]string

// PathsOf returns those of the proxied instances that count.
func PathsOf(entries []*berth.HealthEntry, counts func(*berth.HealthEntry) bool) Paths {
	paths := Paths{}
	for _, e := range entries {
		if Is(e.Service.Meta) && counts(e) {
			paths.Add(e.Node.Name, e.Service.Meta)
		}
	}
	return paths
}

// Most returns the largest number of paths that one node serves.
func (p Paths) Most() (n int) {
	for _, paths := range p {
		n = max(n, len(paths))
	}
	return n
}

// Add adds those of an instance.
func (p Paths) Add(node string, meta map[string]string) {
	all := append(p[node], strings.Fields(meta[MetaPaths])...)
	slices.Sort(all)
	p[node] = slices.Compact(all)
}

// Covers reports whether node serves every path that other serves.
func (p Paths) Covers(node, other string) bool {
	return !slices.ContainsFunc(p[other], func(path string) bool { return !slices.Contains(p[node], path) })
}

// Split reports whether each of two nodes serves a path that the other lacks.
func (p Paths) Split(a, b string) bool { return !p.Covers(a, b) && !p.Covers(b, a) }

// Wider returns the nodes that serve all paths of node, and more.
func (p Paths) Wider(node string) (wider []string) {
	for other := range p {
		if p.Covers(other, node) && !p.Covers(node, other) {
			wider = append(wider, other)
		}
	}
	slices.Sort(wider)
	return wider
}
