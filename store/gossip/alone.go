package gossip

import (
	"net"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// The timers of serf and memberlist wake the process eight times a second, also when there is no other member, and they cannot be
// paused. So a pool that is alone begins with a serf that has no timers, no network and no file. The real one replaces it
// before the first packet is sent or read. No other member has seen the first one, so nothing is lost.

// withoutTimers makes the configuration that of a pool that is alone.
func (p *Pool) withoutTimers(c *serf.Config) {
	ml := c.MemberlistConfig
	ml.Transport, c.SnapshotPath = unplugged{p.net}, ""
	ml.GossipInterval, ml.ProbeInterval, ml.PushPullInterval = 0, 0, 0
	c.ReapInterval, c.ReconnectInterval, c.QueueCheckInterval, ml.QueueCheckInterval = time.Hour, time.Hour, time.Hour, time.Hour
}

// connected returns the real serf, for all that sends something; nil when the pool does not run.
func (p *Pool) connected() *serf.Serf {
	if p.serf.Load() == nil || !p.net.awaitSerf() {
		return nil
	}
	return p.serf.Load()
}

// knowsOthers tells whether serf's file may have other members, which serf joins at its start.
func (p *Pool) knowsOthers() bool {
	return len(p.othersIn(p.cfg.Snapshot)) > 0
}

// unplugged is a network from which nothing comes, and which stays open.
type unplugged struct{ *network }

func (unplugged) PacketCh() <-chan *memberlist.Packet { return nil }
func (unplugged) StreamCh() <-chan net.Conn           { return nil }
func (unplugged) Shutdown() error                     { return nil }
