// Package coordinates decides when the network coordinates that agents measure are worth a write to every server's disk.
//
// Coordinates never come to rest: they jitter, and drift together without a change of their distances. So a Batch compares
// distances, and is written as a whole, because coordinates of different ages do not fit together.
package coordinates

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"berth"
	"berth/store/gossip"
)

const (
	// patience is how long a stored round-trip time may be wrong by a factor of two. The wait is inversely
	// proportional to the error: a tenth of it for a factor of eleven, and ten times as much for 10 %.
	patience = 10 * time.Minute
	// converging is how long coordinates take to settle, after a node's first report or a change of its round-trip times.
	converging = 90 * time.Second
	// jitter is added to round-trip times before they are compared, since those of a LAN vary severalfold.
	jitter = time.Millisecond
)

// Update is a coordinate on its way to a server.
type Update struct {
	berth.NodeCoordinate
	// Measured marks an agent's own report, which may wait. Releases up to 0.5.0 neither send nor read it.
	Measured bool `json:",omitempty"`
}

// Batch has the newest unwritten coordinate of each node.
type Batch struct {
	updates map[[2]string]berth.NodeCoordinate // by node and segment
	ordered bool                               // a caller of the API has asked for a write
	newNode time.Time                          // when a node last lacked a stored coordinate
	hasty   time.Time                          // when the last write was, if its coordinates may not have settled

	// wrongFor is the integral of the error over time, up to checked. So a brief outlier is seldom what gets stored.
	wrongFor float64
	checked  time.Time
}

// NewBatch returns an empty batch.
func NewBatch() *Batch {
	return &Batch{checked: time.Now(), updates: map[[2]string]berth.NodeCoordinate{}}
}

// Add replaces the node's earlier update.
func (b *Batch) Add(u Update) {
	b.updates[[2]string{u.Node, u.Segment}] = u.NodeCoordinate
	b.ordered = b.ordered || !u.Measured
}

// TakeDue empties the batch if it should be written now, and otherwise returns nothing. stored returns a node's
// coordinate in the catalog, or nil.
func (b *Batch) TakeDue(stored func(node string) *berth.Coordinate) []berth.NodeCoordinate {
	all := slices.Collect(maps.Values(b.updates))
	// All pairs would be too many, so each call takes other neighbours.
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	worst := 0.0
	for i, from := range all {
		to := all[(i+1)%len(all)]
		was, ok := gossip.Distance(stored(from.Node), stored(to.Node))
		if !ok {
			b.newNode = time.Now()
		}
		if is, _ := gossip.Distance(from.Coord, to.Coord); from.Node != to.Node {
			worst = max(worst, float64((is-was).Abs())/float64(min(is, was)+jitter))
		}
	}
	b.wrongFor += worst * float64(time.Since(b.checked))
	b.checked = time.Now()
	if !b.due() {
		return nil
	}
	clear(b.updates)
	b.ordered, b.wrongFor, b.hasty = false, 0, time.Time{}
	// So large a change is due before it is fully measured, and the error that remains would be due only much later.
	if worst*float64(converging) >= float64(patience) {
		b.hasty = time.Now()
	}
	return all
}

func (b *Batch) due() bool {
	followsNewNode := time.Since(b.newNode) < converging
	refinesChange := !b.hasty.IsZero() && time.Since(b.hasty) >= converging
	return b.ordered || followsNewNode || refinesChange || b.wrongFor >= float64(patience)
}
