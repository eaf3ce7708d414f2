package gossip

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"
)

// Timing of a pool. Zero values are memberlist's defaults for LAN or WAN.
type Timing struct {
	GossipNodes    int           `key:"gossip_nodes" valid:"1.." doc:"gossip fan-out"`
	GossipInterval time.Duration `key:"gossip_interval" valid:">0" doc:"interval between gossip rounds"`
	ProbeInterval  time.Duration `key:"probe_interval" valid:">0" doc:"interval between probes"`
	ProbeTimeout   time.Duration `key:"probe_timeout" valid:">0" doc:"probe timeout"`
	SuspicionMult  int           `key:"suspicion_mult" valid:"1.." doc:"multiplier for the suspicion timeout"`
	RetransmitMult int           `key:"retransmit_mult" valid:"1.." doc:"multiplier for retransmissions"`
}

// ReconnectTag is the gossip tag with the time, in whole seconds, after which others remove the member when it has
// failed.
const ReconnectTag = "rc_tm"

// reapEvery is how often failed members are looked at.
const reapEvery = 5 * time.Second

func (t *Timing) apply(c *memberlist.Config) {
	set := func(to *int, n int) {
		if n > 0 {
			*to = n
		}
	}
	set(&c.GossipNodes, t.GossipNodes)
	set(&c.SuspicionMult, t.SuspicionMult)
	set(&c.RetransmitMult, t.RetransmitMult)
	setIf(&c.GossipInterval, t.GossipInterval)
	setIf(&c.ProbeInterval, t.ProbeInterval)
	setIf(&c.ProbeTimeout, t.ProbeTimeout)
}

// allow limits the pool to members in the allowed networks.
func (c *Config) allow(to *memberlist.Config) {
	for _, p := range c.Allowed {
		to.CIDRsAllowed = append(to.CIDRsAllowed, net.IPNet{
			IP: p.Addr().AsSlice(), Mask: net.CIDRMask(p.Bits(), p.Addr().BitLen()),
		})
	}
}

// checkAllowed refuses an agent whose own address is not allowed.
func (c *Config) checkAllowed() error {
	own, err := netip.ParseAddr(c.AdvertiseAddr)
	if len(c.Allowed) == 0 || err != nil {
		return nil
	}
	for _, p := range c.Allowed {
		if p.Contains(own.Unmap()) {
			return nil
		}
	}
	key := "serf_lan_allowed_cidrs"
	if c.WAN {
		key = "serf_wan_allowed_cidrs"
	}
	return fmt.Errorf("this agent's own address %s is outside %s: add its network there", own, key)
}

// memberTimes applies the ReconnectTag of members.
type memberTimes struct{}

// ReconnectTimeout is the member's own time, else the pool's.
func (memberTimes) ReconnectTimeout(m *serf.Member, pool time.Duration) time.Duration {
	if s, err := strconv.ParseUint(m.Tags[ReconnectTag], 10, 31); err == nil && s > 0 {
		return time.Duration(s) * time.Second
	}
	return pool
}
