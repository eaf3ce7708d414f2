package joiner

import (
	"context"
	"time"

	"berth"
	"berth/store/internal/membership"
	"berth/store/member"
)

// FloodWAN joins the WAN ports of this datacenter's other servers, so that all servers are federated when one is. It runs
// at each change of members and on a timer.
func (c *Joiner) FloodWAN(ctx context.Context) error {
	if c.cfg.Directory.WAN == nil {
		return nil
	}
	tick := time.NewTicker(30 * time.Second)
	defer tick.Stop()
	for {
		changed := c.cfg.Directory.LANChanged.Wait()
		c.joinMissingWAN(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-tick.C:
		}
	}
}

func (c *Joiner) joinMissingWAN(ctx context.Context) {
	have := map[string]bool{}
	for _, m := range c.cfg.Directory.WAN.Members() {
		if m.Status == berth.MemberAlive {
			have[m.Name] = true
		}
	}
	for _, m := range c.cfg.Directory.LAN.Members() {
		srv, ok := member.ParseServer(m)
		if !ok || srv.Status != berth.MemberAlive || srv.WANPort == "" || have[srv.Name+"."+srv.Datacenter] {
			continue
		}
		if _, err := c.cfg.Directory.WAN.Join(ctx, []string{membership.JoinHostPort(m.Addr, srv.WANPort)}); err != nil {
			c.log.Debug("join a server of this datacenter over WAN", "server", srv.Name, "err", err)
		}
	}
}
