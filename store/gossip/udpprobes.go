package gossip

import (
	"slices"
	"time"
)

// udpWindow is how long a failed probe is counted.
const udpWindow = 30 * time.Second

// failedProbe is a probe that a member answered over TCP only. One proves little: the member may
// have been starting, or slow.
type failedProbe struct {
	member string
	at     time.Time
}

func (p failedProbe) expired() bool { return time.Since(p.at) > udpWindow }

func (r *remarks) addFailedProbe(member string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.noUDP = append(slices.DeleteFunc(r.noUDP, failedProbe.expired), failedProbe{member, time.Now()})
}

// FailedUDPProbes counts, by member, the probes of the last 30 s that only TCP has answered.
func (p *Pool) FailedUDPProbes() map[string]int {
	p.remarks.mu.Lock()
	defer p.remarks.mu.Unlock()
	counts := map[string]int{}
	for _, probe := range p.remarks.noUDP {
		if !probe.expired() {
			counts[probe.member]++
		}
	}
	return counts
}
