package testcluster

import (
	"net/netip"
	"testing/synctest"
	"time"

	"berth/internal/host/hostclock"
	"berth/internal/testkit/memnet"
)

func (n *Node) addr() netip.Addr { return netip.MustParseAddr(n.IP) }

// Kill ends a node at once, as SIGKILL does: peers see its connections close. Its next start finds the files as they
// are now, but in another directory.
func (c *Cluster) Kill(i int) { c.crash(i, Of(c.t).Net.Kill) }

// PowerOff is Kill with a host that falls silent. Writes that were not synced survive all the same.
func (c *Cluster) PowerOff(i int) { c.crash(i, Of(c.t).Net.PowerOff) }

// crash lets the store stop in the background, since goroutines cannot be killed. By then it has lost its network, its
// log and its data directory, so nothing of that stop is seen.
func (c *Cluster) crash(i int, disconnect func(netip.Addr)) {
	n := c.Nodes[i]
	if r := n.run; r != nil {
		synctest.Wait()
		if n.cfg.DataDir != "" {
			n.cfg.DataDir = Of(c.t).CopyDir(n.cfg.DataDir)
		}
		r.killed.Store(true)
		defer r.cancel()
		n.run = nil
	}
	disconnect(n.addr())
}

// Readdress gives a stopped node another address; its join list stays.
func (c *Cluster) Readdress(i int) {
	c.PowerOff(i)
	c.MoveTo(i, c.env.NewAddress())
}

// MoveTo gives a stopped node an address, which may be another's former one.
func (c *Cluster) MoveTo(i int, ip string) {
	n := c.Nodes[i]
	n.IP, n.cfg.Net.BindAddr = ip, ip
}

// Impair adds loss or delay to what one node sends to another, which may be of another cluster. With memnet.Cut it is a
// one-way partition.
func (c *Cluster) Impair(from, to *Node, fault memnet.Link) (mend func()) {
	return Of(c.t).Net.Impair(from.addr(), to.addr(), fault)
}

// Partition cuts the link between two nodes, in both directions.
func (c *Cluster) Partition(i, j int) {
	c.Impair(c.Nodes[i], c.Nodes[j], memnet.Cut)
	c.Impair(c.Nodes[j], c.Nodes[i], memnet.Cut)
}

// Isolate cuts a node off from all others of its cluster.
func (c *Cluster) Isolate(i int) {
	for j := range c.Nodes {
		if j != i {
			c.Partition(i, j)
		}
	}
}

// Heal mends all links of the simulation. As with TCP, a connection goes on only at its next retransmission.
func (c *Cluster) Heal() { Of(c.t).Net.Heal() }

// OffsetClock sets how far a node's wall clock is ahead, for the times in commands and all that is compared with them. Its
// monotonic clock goes on. The node must have started once, and keeps the offset as long as its ID.
func (c *Cluster) OffsetClock(i int, by time.Duration) (correct func()) {
	id := c.Nodes[i].ID()
	hostclock.Simulate(id, by)
	return func() { hostclock.Simulate(id, 0) }
}
