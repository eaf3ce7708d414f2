package sim

import (
	"time"

	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
)

// fault destroys no data, and puts its own end on the agenda. So any may overlap.
type fault struct {
	name  string
	begin func(scene)
}

var (
	kill     = (*testcluster.Cluster).Kill
	powerOff = (*testcluster.Cluster).PowerOff
	stop     = (*testcluster.Cluster).Stop
)

var faults = []fault{
	{"kill", func(s scene) { s.outage(kill, s.victim()) }},
	{"power cut", func(s scene) { s.outage(powerOff, s.victim()) }},
	{"restart", func(s scene) { s.outage(stop, s.victim()) }},
	{"all servers are killed", func(s scene) { s.outage(kill, s.dc.servers()...) }},
	{"isolation", func(s scene) { s.impair(s.victim(), s.hosts, memnet.Cut, memnet.Cut) }},
	{"cut off from the servers", func(s scene) { s.impair(s.victim(), s.dc.servers(), memnet.Cut, memnet.Cut) }},
	{"mute", func(s scene) { s.impair(s.victim(), s.hosts, memnet.Cut, memnet.Link{}) }},
	{"deaf", func(s scene) { s.impair(s.victim(), s.hosts, memnet.Link{}, memnet.Cut) }},
	{"random links are cut", func(s scene) {
		for range len(s.hosts) {
			s.impair(pick(s.rnd, s.hosts), []*host{s.victim()}, memnet.Cut, memnet.Link{})
		}
	}},
	{"the datacenter is cut off", func(s scene) {
		for _, h := range s.dc.members {
			s.impair(h, except(s.hosts, s.dc.members...), memnet.Cut, memnet.Cut)
		}
	}},
	{"loss", func(s scene) {
		lossy := memnet.Link{Loss: 0.05 + 0.35*s.rnd.Float64()}
		s.impair(s.victim(), s.hosts, lossy, lossy)
	}},
	{"connections stall", func(s scene) {
		s.impair(s.victim(), s.hosts, memnet.Stalled, pick(s.rnd, []memnet.Link{{}, {}, memnet.Stalled}))
	}},
	{"delay", func(s scene) { s.impair(s.victim(), s.hosts, s.slow(), s.slow()) }},
}

// victim is the leader half of the time.
func (s scene) victim() *host {
	return pick(s.rnd, []*host{s.dc.leader(), pick(s.rnd, s.dc.members)})
}

// duration lies on either side of raft's timeouts, and of LAN gossip's.
func (s scene) duration() time.Duration {
	longest := pick(s.rnd, []time.Duration{2 * time.Second, 8 * time.Second, 20 * time.Second})
	return between(s.rnd, 100*time.Millisecond, longest).Round(time.Millisecond)
}

func (s scene) slow() memnet.Link {
	return memnet.Link{Delay: between(s.rnd, 0, 400*time.Millisecond).Round(time.Millisecond), Jitter: 50 * time.Millisecond}
}

// outage ends the hosts together. They return one by one.
func (s scene) outage(end func(*testcluster.Cluster, int), hosts ...*host) {
	for _, h := range hosts {
		d := s.duration()
		s.note("    %s is down for %v", h, d)
		s.after(d, h.down(end))
	}
}

// impair harms what a host sends to its peers, and what it gets from them.
func (s scene) impair(h *host, peers []*host, out, in memnet.Link) {
	d, peers := s.duration(), except(peers, h)
	s.note("    %s and %s for %v: out %v, in %v", h, peers, d, out, in)
	for _, peer := range peers {
		s.after(d, s.dc.Impair(h.Node, peer.Node, out))
		s.after(d, s.dc.Impair(peer.Node, h.Node, in))
	}
}
