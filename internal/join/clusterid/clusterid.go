// Package clusterid makes the IDs that tell one raft history from another, and is the one place that compares two.
//
// An ID is ORIGIN, or after a recovery ORIGIN.GENERATION.HASH, followed by a mark for each of the last recoveries. Raft
// and gossip carry the ID to every host, so each knows where its history has branched off.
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

const (
	// ownLength is the part of an origin in which a cluster differs from its Successor.
	ownLength = 10

	// maxMarks is low because all of a server's gossip tags share 512 bytes.
	maxMarks = 2
)

// Origin returns the part of a cluster ID that a recovery keeps. Whatever must
// outlast a recovery, such as a join token or another datacenter's trust, is bound to it.
func Origin(id string) string {
	origin, _, _ := strings.Cut(id, ".")
	return origin
}

// Family returns the part of an ID that all clusters with a common past share.
func Family(id string) string {
	origin := Origin(id)
	if len(origin) <= ownLength {
		return origin
	}
	return origin[ownLength:]
}

// Successor returns the origin of a cluster that a client starts in place of its lost one, which may be "".
func Successor(lost string) string {
	if lost == "" {
		return rand.Text()
	}
	return rand.Text()[:ownLength] + Family(lost)
}

// Point is a place in a history. The zero value is its beginning.
type Point struct {
	Index uint64    // of raft's log
	Time  time.Time // only for messages; zero if unknown
}

// mark records the Point from which a recovery has continued, as DEPTH-INDEX-SECONDS in base 36.
type mark struct {
	depth          uint64 // 1 for the first recovery since the origin
	index, seconds uint64
}

func parseMark(text string) (m mark, ok bool) {
	rest := text
	for _, field := range []*uint64{&m.depth, &m.index, &m.seconds} {
		var digits string
		digits, rest, _ = strings.Cut(rest, "-")
		*field, _ = strconv.ParseUint(digits, 36, 63)
	}
	return m, m.depth > 0 && m.String() == text
}

func (m mark) point() Point {
	if m.seconds == 0 {
		return Point{Index: m.index}
	}
	return Point{m.index, time.Unix(int64(m.seconds), 0).UTC()}
}

func (m mark) String() string {
	return strconv.FormatUint(m.depth, 36) + "-" + strconv.FormatUint(m.index, 36) + "-" + strconv.FormatUint(m.seconds, 36)
}

// past is what an ID says about the recoveries that led to it.
type past struct {
	generation int64
	marks      []mark // the oldest first
}

// pastOf takes marks in an unknown form for none, which is what releases up to 0.4.0 write.
func pastOf(id string) (p past) {
	parts := strings.Split(id, ".")
	if len(parts) > 1 {
		p.generation, _ = strconv.ParseInt(parts[1], 10, 64)
	}
	for _, text := range parts[min(3, len(parts)):] {
		m, ok := parseMark(text)
		if !ok {
			return past{generation: p.generation}
		}
		p.marks = append(p.marks, m)
	}
	return p
}

// depth counts the recoveries. Without marks, the generation is the best that is known.
func (p past) depth() uint64 {
	if len(p.marks) == 0 {
		return uint64(max(p.generation, 0))
	}
	return p.marks[len(p.marks)-1].depth
}

func (p *past) addRecovery(at Point) {
	p.marks = append(p.marks, mark{p.depth() + 1, at.Index, uint64(max(at.Time.Unix(), 0))})
	p.generation++
}

func (p past) format(origin, hash string) string {
	id := fmt.Sprintf("%s.%d.%.8s", origin, p.generation, hash)
	for _, m := range p.marks[max(0, len(p.marks)-maxMarks):] {
		id += "." + m.String()
	}
	return id
}

// Recovered returns the ID of a cluster after a recovery with the given servers. Each survivor computes the same one by
// itself, so only a lone one can record the point at which it stands. again is true if the last recovery has come to
// nothing, and is replaced by this one.
func Recovered(id string, servers []string, again bool, at Point) string {
	p := pastOf(id)
	if !again || p.generation < 1 {
		p.addRecovery(at)
	}
	if len(servers) > 1 {
		p.marks = nil
	}
	sum := sha256.Sum256([]byte(strings.Join(slices.Sorted(slices.Values(servers)), ",")))
	return p.format(Origin(id), fmt.Sprintf("%x", sum))
}

// Restored returns the ID of a cluster that is recovered from a backup of the cluster saved. The backup cannot know the
// recoveries that came after it, so the time takes the place of their count. Whatever the clock says, the ID supersedes the
// known ones.
func Restored(saved string, backup Point, now time.Time, known []string) string {
	p, origin := pastOf(saved), Origin(saved)
	p.addRecovery(backup)
	p.generation = max(p.generation, now.Unix())
	for _, id := range known {
		if Origin(id) == origin {
			p.generation = max(p.generation, pastOf(id).generation+1)
		}
	}
	return p.format(origin, rand.Text())
}
