package gossip

import (
	"time"

	"berth"
)

// Serf remembers the leave of a member that it does not know, such as a pruned one, for five minutes. If the member
// returns meanwhile, its join event has the status "leaving". It becomes alive moments later, without an event. The
// leader would register it, or add it to raft, only at its next pass over all members.

const returningPoll = 250 * time.Millisecond

// returning watches the members whose last event had the status "leaving". The zero value is ready.
type returning struct {
	names map[string]bool
	due   <-chan time.Time // for the next call of nowAlive; nil while there are no names
}

// note takes the members of serf's events, in their order.
func (r *returning) note(members ...berth.Member) {
	for _, m := range members {
		if m.Status != berth.MemberLeaving {
			delete(r.names, m.Name)
			continue
		}
		if r.due == nil {
			r.names, r.due = map[string]bool{}, time.After(returningPoll)
		}
		r.names[m.Name] = true
	}
}

// nowAlive returns the watched members that have become alive, and goes on watching those that are still leaving.
func (r *returning) nowAlive(all []berth.Member) (alive []berth.Member) {
	watched := r.names
	*r = returning{}
	for _, m := range all {
		if !watched[m.Name] {
			continue
		}
		r.note(m)
		if m.Status == berth.MemberAlive {
			alive = append(alive, m)
		}
	}
	return alive
}
