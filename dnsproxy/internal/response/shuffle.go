package response

import (
	"iter"
	"math/rand/v2"
	"sync"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

const (
	// MaxRecords is more than a message holds: a record has at least 12 bytes.
	MaxRecords = dns.MaxMsgSize / 12
	// maxShuffled is the most records that a response is drawn from.
	maxShuffled = 1<<16 - 1
	// weightedPlaces is how many records at the start of a response are drawn by weight.
	weightedPlaces = 16
	// copyFrom is the number of records from which order copies identity.
	copyFrom = 64
)

// Spread yields up to limit indexes of a list of n. Of a longer list they are evenly spaced from a
// random start, so that each index has the same chance.
func Spread(n, limit int) iter.Seq[int] {
	return func(yield func(int) bool) {
		picks, start := min(n, limit), 0
		if n > limit {
			start = rand.IntN(n)
		}
		for i := range picks {
			if !yield((start + int(int64(i)*int64(n)/int64(picks))) % n) {
				return
			}
		}
	}
}

// identity is copied for large answers, which is much faster than counting.
var identity = sync.OnceValue(func() []uint16 { return countUp(make([]uint16, maxShuffled)) })

func countUp(perm []uint16) []uint16 {
	for i := range perm {
		perm[i] = uint16(i)
	}
	return perm
}

// order is the identity permutation of n in the scratch of q.
func order(q *wire.Query, n int) []uint16 {
	n = min(n, maxShuffled)
	if len(q.Perm) < n {
		q.Perm = make([]uint16, n+n/4)
	}
	perm := q.Perm[:n]
	if n < copyFrom {
		return countUp(perm)
	}
	copy(perm, identity())
	return perm
}

// draw picks the record for place i from those not placed yet: by weight for the first places,
// then at random.
func (a *Response) draw(perm []uint16, i int) {
	left := perm[i:]
	if len(left) < 2 {
		return
	}
	var j int
	if a.Heaviest > 0 && i < a.Lead+weightedPlaces {
		j = a.drawByWeight(left)
	} else {
		j = rand.IntN(len(left))
	}
	left[0], left[j] = left[j], left[0]
}

// drawByWeight returns an index of left. Rejection sampling needs a few tries however many records
// there are, unless a few of them have nearly all the weight.
func (a *Response) drawByWeight(left []uint16) int {
	weight := func(j int) uint32 { return uint32(a.Record(int(left[j])).Weight) }
	for range len(left) / 4 {
		if j := rand.IntN(len(left)); rand.Uint32N(uint32(a.Heaviest)) < weight(j) {
			return j
		}
	}
	total := uint32(0)
	for j := range left {
		total += weight(j)
	}
	if total == 0 {
		return 0
	}
	j := 0
	for x := rand.Uint32N(total); x >= weight(j); j++ {
		x -= weight(j)
	}
	return j
}
