package membership

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"berth"
)

// Leave takes this agent out of the gossip pools. It blocks until the news has spread.
func (d *Directory) Leave() error {
	var wan sync.WaitGroup
	defer wan.Wait()
	if d.WAN != nil {
		wan.Go(func() {
			if err := d.WAN.Leave(); err != nil {
				d.cfg.Logger.Warn("leave WAN pool", "err", err)
			}
		})
	}
	if err := d.LAN.Leave(); err != nil {
		return fmt.Errorf("leave LAN pool: %w", err)
	}
	return nil
}

// ForceLeave is the part of Store.ForceLeave that concerns gossip.
func (d *Directory) ForceLeave(node string, prune, wan bool) error {
	pool := d.LAN
	if wan {
		if pool = d.WAN; pool == nil {
			return berth.Invalid("this agent is not a server: it has no WAN pool")
		}
	}
	var names []string
	for _, m := range pool.Members() {
		fits, _ := path.Match(node, m.Name) // a pattern that is not well-formed fits none
		if m.Name != d.cfg.Self.NodeName && (m.Name == node || (strings.ContainsAny(node, "*?") && fits && m.Status == berth.MemberFailed)) {
			names = append(names, m.Name)
		}
	}
	if len(names) == 0 && node == d.cfg.Self.NodeName {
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
	if !wan && d.WAN != nil && !strings.ContainsAny(node, "*?") {
		wanName := node + "." + d.cfg.Self.Datacenter
		if slices.ContainsFunc(d.WAN.Members(), func(m berth.Member) bool { return m.Name == wanName && m.Status == berth.MemberFailed }) {
			return d.WAN.ForceLeave(wanName, prune)
		}
	}
	return nil
}
