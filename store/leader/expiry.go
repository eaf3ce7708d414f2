package leader

import "time"

// maxDoubt is the longest wait for a deadline that had already passed when this leader first saw it.
const maxDoubt = time.Hour

// expiry is when a row is to be deleted.
type expiry struct {
	node, id string
	at       time.Time     // on the wall clock of some leader
	life     time.Duration // from the event that set the deadline
}

// countdown has an expiry's times on the monotonic clock.
type countdown struct{ firstSeen, end time.Time }

// expiries confirms deadlines on the monotonic clock, so that a wrong wall clock deletes nothing early. A loop calls
// begin, and then left for each of its rows. The zero value is ready.
type expiries struct {
	wall, now       time.Time
	former, current map[expiry]countdown
}

// begin starts a pass, and forgets the rows that were not in the last one.
func (x *expiries) begin(wall time.Time) {
	*x = expiries{wall: wall, now: time.Now(), former: x.current, current: make(map[expiry]countdown, len(x.current))}
}

// left returns how long a row must still stay. It is positive until both clocks agree that the deadline has passed.
func (x *expiries) left(e expiry) time.Duration {
	c, known := x.former[e]
	if !known {
		// A deadline that was missed during an election costs seconds. One that seems long past may show a wrong clock.
		c = countdown{firstSeen: x.now, end: x.now.Add(min(x.wall.Sub(e.at), maxDoubt))}
	}
	left := e.at.Sub(x.wall)
	if left > 0 {
		c.end = x.now.Add(left)
	} else { // whatever the wall clock has said, a row that was watched for its whole life is over
		left = min(c.end.Sub(x.now), e.life-x.now.Sub(c.firstSeen))
	}
	x.current[e] = c
	return left
}
