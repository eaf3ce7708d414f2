//go:build fault

package fault

import (
	"slices"
	"time"
)

// moveTo gives a stopped host an address that another host had.
func (c *Cluster) moveTo(h *host, ip string) {
	c.t.Helper()
	ipBatch(c.t, h.ns, "addr flush dev eth0", "addr add "+ip+"/16 dev eth0")
	h.mu.Lock()
	h.ip = ip
	h.mu.Unlock()
	c.writeHosts()
	for _, other := range c.hosts { // as the gratuitous ARP of a booting host does
		ipBatch(c.t, other.ns, "neigh flush dev eth0")
	}
}

// outage takes two or more servers down one after the other, and brings them back one after the
// other, so that their logs differ. readdress runs while they are down.
func (s *schedule) outage(readdress func(down []*host)) {
	s.settle()
	down := slices.Clone(s.servers)
	s.shuffle(down)
	if s.rnd.IntN(4) == 0 {
		down = down[:2]
	}
	for _, h := range down {
		end := []func(*host){(*host).Kill, (*host).Stop}[s.rnd.IntN(2)]
		end(h)
		s.note("%s is down", h.name)
		time.Sleep(s.between(500, 3000))
	}
	readdress(down)
	if s.rnd.IntN(2) == 0 {
		s.shuffle(down)
	}
	for i, h := range down {
		if i > 0 {
			time.Sleep(s.between(1000, 5000))
		}
		s.note("%s starts at %s", h.name, h.addr())
		h.Start()
	}
	s.settle()
}

// swapAddresses makes two of the hosts, or all, pass their addresses on in a circle.
func (s *schedule) swapAddresses(down []*host) {
	circle := slices.Clone(down)
	s.shuffle(circle)
	if s.rnd.IntN(3) == 0 {
		circle = circle[:2]
	}
	free := circle[0].addr()
	for _, h := range append(circle[1:], circle[0]) {
		former := h.addr()
		s.note("%s moves from %s to %s", h.name, former, free)
		s.moveTo(h, free)
		free = former
	}
}

// reuseAddresses is swapAddresses, except that one host gets an address that none had before.
func (s *schedule) reuseAddresses(down []*host) {
	s.swapAddresses(down)
	h := s.pick(down)
	s.ChangeIP(h)
	s.note("%s moves on to %s", h.name, h.addr())
}
