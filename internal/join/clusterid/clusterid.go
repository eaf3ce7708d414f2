// Package clusterid reads and makes the IDs that tell one raft history from another.
package clusterid

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Origin returns the part of a cluster ID that a recovery keeps. Whatever must
// outlast a recovery, such as a join token or another datacenter's trust, is bound to it.
func Origin(id string) string {
	origin, _, _ := strings.Cut(id, ".")
	return origin
}

// generation counts the recoveries that led to an ID.
func generation(id string) int64 {
	_, rest, _ := strings.Cut(id, ".")
	number, _, _ := strings.Cut(rest, ".")
	n, _ := strconv.ParseInt(number, 10, 64) // an ID without one was never recovered
	return n
}

// Recovered returns the ID of a cluster after a recovery with the given servers, in the form
// origin.generation.hash. Each survivor computes the same one by itself. again is true if the last
// recovery has come to nothing, and is replaced by this one.
func Recovered(id string, servers []string, again bool) string {
	next := generation(id) + 1
	if again {
		next = max(next-1, 1)
	}
	sum := sha256.Sum256([]byte(strings.Join(slices.Sorted(slices.Values(servers)), ",")))
	return fmt.Sprintf("%s.%d.%x", Origin(id), next, sum[:4])
}

// Restored returns the ID of a cluster that is recovered from a backup. The backup cannot know the recoveries that came
// after it, so the time takes the place of their count.
func Restored(origin string, now time.Time) string {
	return fmt.Sprintf("%s.%d.%.8s", origin, now.Unix(), rand.Text())
}

// Supersedes reports whether the cluster id was recovered from old, or from the same origin at a
// later stage.
func Supersedes(id, old string) bool {
	return Origin(id) == Origin(old) && generation(id) > generation(old)
}
