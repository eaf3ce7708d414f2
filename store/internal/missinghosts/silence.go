package missinghosts

import (
	"strings"
	"time"

	"berth"
	"berth/internal/join/hostcert"
)

// silence is how long this server has watched a host be absent.
type silence struct {
	key    hostcert.PublicKey // a namesake with another key starts at zero
	length time.Duration
}

// Silence returns a lower bound of the time since gossip had a host as alive. It starts at zero when this server does.
func (r *Tracker) Silence(node string) time.Duration {
	return r.last.Load().silent[strings.ToLower(node)].length
}

// countSilence counts looks instead of reading a clock, so that neither a jump of the clock nor a paused machine adds
// time. A look without a leader or another living member adds nothing, since this server may be the one that is cut off.
func (r *Tracker) countSilence(before map[string]silence) map[string]silence {
	members, next, alive := r.cfg.Directory.Indexed().ByName, map[string]silence{}, 0
	for name, m := range members {
		if m.Status == berth.MemberAlive {
			alive++
		} else {
			next[name] = silence{}
		}
	}
	if roster := r.cfg.Credentials.Roster(); roster != nil {
		for _, h := range roster.Hosts {
			if name := strings.ToLower(h.Node); h.Datacenter == r.cfg.Self.Datacenter && members[name].Status != berth.MemberAlive {
				next[name] = silence{key: h.Key}
			}
		}
	}
	var step time.Duration
	if alive > 1 && r.cfg.Raft.HasLeader() {
		step = lookEvery
	}
	for name, s := range next {
		if last, ok := before[name]; ok && last.key == s.key {
			next[name] = silence{s.key, last.length + step}
		}
	}
	return next
}
