package membership

import (
	"maps"
	"os"
	"strconv"
	"time"

	"berth"
	"berth/internal/join/enroll"
	"berth/internal/problems"
	"berth/internal/problems/notify"
	"berth/internal/version"
	"berth/store/gossip"
	"berth/store/member"
)

// TagWANRoutes has the digest that AnnounceRoutes was given.
const TagWANRoutes = "wan_routes"

// GossipTags are the tags of this agent in gossip.
func (c *Cluster) GossipTags() map[string]string {
	t := map[string]string{
		"role": member.RoleClient, "dc": c.Datacenter, "id": c.ID, "segment": "", "build": c.Version + ":" + version.Commit(),
		"vsn": "2", "vsn_min": "2", "vsn_max": "3", "berth": "1", "features": features,
	}
	if c.Credentials.Possible() {
		t["features"] += "," + FeatureCerts
	}
	if r := c.cfg.ReconnectIn; r > 0 {
		t[gossip.ReconnectTag] = strconv.FormatInt(int64(r/time.Second), 10)
	}
	if value := c.notifier.Load(); value != nil && *value != "" {
		t[notify.Tag] = *value
	}
	if c.forGood.Load() {
		t[tagForGood] = "1"
	}
	if c.behind.Load() {
		t[member.TagBehind] = "1"
	}
	if !c.Server {
		return t
	}
	maps.Copy(t, map[string]string{"role": member.RoleServer, "port": strconv.Itoa(c.Port), "raft_vsn": "3", "acls": "0", "ft_fs": "1", "ft_si": "1"})
	if m := *c.mode.Load(); m != berth.ACLOff {
		t["acls"], t["acl"] = "1", m
	}
	if id := c.Home.ID(); id != "" {
		t["cluster"] = id
	}
	if c.WAN != nil {
		t["wan_join_port"] = strconv.Itoa(c.WAN.Port())
	}
	if stage := c.Credentials.Stage(); stage != "" {
		t[member.TagCerts] = stage
	}
	if digest := c.routesTag.Load(); digest != nil {
		t[TagWANRoutes] = *digest
	}
	switch {
	case c.BootstrapExpect == 1:
		t["bootstrap"] = "1"
	case c.BootstrapExpect > 1:
		t["expect"] = strconv.Itoa(c.BootstrapExpect)
	}
	if c.Dir.Path == "" {
		t["memory"] = "1"
	}
	if c.Provisional() {
		t["provisional"] = "1"
	}
	if c.diskTag.Load() {
		t[problems.TagUnwritable] = "1"
	}
	if c.NonVoter {
		t["nonvoter"] = "1"
	}
	if c.cfg.Transport.TLS != nil || c.cfg.LAN.Key != "" {
		t["use_tls"] = "1"
	}
	return t
}

// WantACLMode changes the mode of access control that this server's configuration asks for. The mode in force follows when all
// living servers want the same.
func (c *Cluster) WantACLMode(mode string) {
	if old := c.mode.Swap(&mode); *old != mode && c.Server {
		c.AnnounceTags()
	}
}

// WantedACLMode is the mode of access control in this agent's configuration.
func (c *Cluster) WantedACLMode() string { return *c.mode.Load() }

// AnnounceNotifier tells the other agents how fit this one is to send notifications; "": not at all.
func (c *Cluster) AnnounceNotifier(value string) {
	if old := c.notifier.Swap(&value); old == nil && value != "" || old != nil && *old != value {
		c.AnnounceTags()
	}
}

// AnnounceRoutes tells clients the digest of this server's routes to other datacenters.
func (c *Cluster) AnnounceRoutes(digest string) {
	c.routesTag.Store(&digest)
	c.AnnounceTags()
}

// AnnounceUnwritable tells the other agents whether this server's disk is full or read-only.
func (c *Cluster) AnnounceUnwritable(is bool) {
	if c.diskTag.Swap(is) != is {
		c.AnnounceTags()
	}
}

// AnnounceBehind sets member.TagBehind, or clears it.
func (c *Cluster) AnnounceBehind(is bool) {
	if c.behind.Swap(is) != is {
		c.announceTags(c.LAN)
	}
}

// AnnounceTags tells the other agents that this one's tags have changed.
func (c *Cluster) AnnounceTags() { c.announceTags(c.LAN, c.WAN) }

func (c *Cluster) announceTags(pools ...*gossip.Pool) {
	for i, pool := range pools {
		if pool == nil {
			continue
		}
		c.tagging[i].Lock() // the WAN pool takes seconds, for which the next news for the LAN must not wait
		tags := c.GossipTags()
		if pool == c.WAN {
			delete(tags, member.TagBehind)
		}
		err := pool.SetTags(tags)
		c.tagging[i].Unlock()
		if err != nil {
			c.Log.Warn("announce this server's cluster and its wanted mode of access control", "err", err)
		}
	}
}

// FoundsDatacenter reports whether `berth init` has set this server up in a further datacenter.
func (c *Cluster) FoundsDatacenter() bool { return c.SetUpByInit && c.cfg.JoinsWAN }

// Provisional reports whether `berth init` is founding a further datacenter here, and may still undo that. Others do
// not pin such a cluster, or they would refuse the next attempt.
func (c *Cluster) Provisional() bool {
	if !c.FoundsDatacenter() || c.Dir.Path == "" {
		return false
	}
	_, err := os.Stat(c.Dir.Join(enroll.NewClusterFile))
	return err == nil
}
