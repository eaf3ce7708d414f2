package membership

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"berth"
)

// tagForGood tells `berth leave` from the leave of a client that is shut down.
const tagForGood = "leaves"

// LeavesForGood reports whether a member has announced that it will not be back.
func LeavesForGood(m berth.Member) bool { return m.Tags[tagForGood] != "" }

// AnnounceLeave tells the leader not to expect this agent after its leave. The WAN pool needs no notice.
func (c *Cluster) AnnounceLeave() {
	if c.Credentials.Roster() == nil || c.forGood.Swap(true) {
		return
	}
	c.tagging[0].Lock()
	defer c.tagging[0].Unlock()
	if err := c.LAN.SetTags(c.GossipTags()); err != nil {
		c.Log.Warn("the others may go on expecting this host: run `berth remove` for it on a server", "err", err)
	}
}

// OnItsWayOut reports whether this agent has announced its leave, or has begun it.
func (c *Cluster) OnItsWayOut() bool { return c.forGood.Load() || c.Leaving.Load() }

// Leave takes this agent out of the gossip pools. It blocks until the news has spread.
func (c *Cluster) Leave() error {
	var wan sync.WaitGroup
	defer wan.Wait()
	if c.WAN != nil {
		wan.Go(func() {
			if err := c.WAN.Leave(); err != nil {
				c.Log.Warn("leave WAN pool", "err", err)
			}
		})
	}
	if err := c.LAN.Leave(); err != nil {
		return fmt.Errorf("leave LAN pool: %w", err)
	}
	return nil
}

// ForceLeave is the part of Store.ForceLeave that concerns gossip.
func (c *Cluster) ForceLeave(node string, prune, wan bool) error {
	pool := c.LAN
	if wan {
		if pool = c.WAN; pool == nil {
			return berth.Invalid("this agent is not a server: it has no WAN pool")
		}
	}
	var names []string
	for _, m := range pool.Members() {
		fits, _ := path.Match(node, m.Name) // a pattern that is not well-formed fits none
		if m.Name != c.NodeName && (m.Name == node || (strings.ContainsAny(node, "*?") && fits && m.Status == berth.MemberFailed)) {
			names = append(names, m.Name)
		}
	}
	if len(names) == 0 && node == c.NodeName {
		return nil // this agent has not failed
	}
	if len(names) == 0 {
		return berth.Rejected(fmt.Sprintf("agent: No node found with name '%s'", node))
	}
	for _, n := range names {
		if err := pool.ForceLeave(n, prune); err != nil {
			return fmt.Errorf("force-leave %q: %w", n, err)
		}
	}
	if !wan && c.WAN != nil && !strings.ContainsAny(node, "*?") {
		wanName := node + "." + c.Datacenter
		if slices.ContainsFunc(c.WAN.Members(), func(m berth.Member) bool { return m.Name == wanName && m.Status == berth.MemberFailed }) {
			return c.WAN.ForceLeave(wanName, prune)
		}
	}
	return nil
}
