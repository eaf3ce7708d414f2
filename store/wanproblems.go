package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/internal/problems"
	"berth/store/gossip"
	"berth/store/member"
)

// A WAN join is a problem once it has failed for this long, or for this many intervals if that is less. The servers
// of two sites seldom start at the same moment.
const (
	wanJoinGrace     = 30 * time.Second
	wanJoinIntervals = 10
)

// wanFailure describes the attempts in a row in which retry_join_wan has led to no other datacenter.
type wanFailure struct {
	since    time.Time
	otherKey bool
}

// noteWANJoin records an attempt. One without an error may have reached only this datacenter's own servers.
func (s *Store) noteWANJoin(ctx context.Context, addrs []string, err error) {
	if s.wanConnected() || errors.Is(err, gossip.ErrOnlySelf) {
		s.wanFailure.Store(nil)
		return
	}
	missed := s.wan.Strangers(ctx, addrs)
	unresolved := err != nil && len(missed) == 0
	for _, m := range s.wan.Members() { // one that is down is a problem of its own
		known := joinHostPort(m.Addr, strconv.Itoa(int(m.Port)))
		missed = slices.DeleteFunc(missed, func(addr string) bool { return addr == known })
	}
	if len(missed) == 0 && !unresolved {
		s.wanFailure.Store(nil)
		return
	}
	// memberlist has no error values, so gossip's explanation is all there is.
	now := &wanFailure{since: time.Now(), otherKey: strings.Contains(flat(err), "encrypt key")}
	if before := s.wanFailure.Load(); before != nil {
		now.since = before.since
	}
	s.wanFailure.Store(now)
}

// wanJoinFindings reports a server that should be federated, and knows no other datacenter.
func (s *Store) wanJoinFindings() []problems.Finding {
	failure := s.wanFailure.Load()
	if failure == nil || time.Since(failure.since) < min(wanJoinGrace, wanJoinIntervals*s.cfg.Join.IntervalWAN) {
		return nil
	}
	if len(s.datacenters()) > 1 { // joined after all, or reported as unreachable
		return nil
	}
	if s.state().Read().HasRetiredDatacenter() { // a removal needs no edit on other hosts
		return nil
	}
	addrs := slices.Clone(s.cfg.Join.WAN)
	for i, addr := range addrs {
		if isJoinCommand(addr) {
			addrs[i] = "a command" // its arguments may be secret
		}
	}
	option := "retry_join_wan (" + problems.Names(addrs) + ")"
	if failure.otherKey {
		return problems.KindWANKey.If(errors.New(option + " leads to a server with another gossip key"))
	}
	return problems.KindWANJoin.If(errors.New(option + " reaches no server of another datacenter"))
}

// aclModes ranks and describes the modes. A dry run refuses as little as default allow.
var aclModes = map[string]struct {
	strength int
	text     string
}{
	berth.ACLOff:    {0, "no ACLs"},
	berth.ACLAllow:  {1, "default allow"},
	berth.ACLDryRun: {1, "ACLs in a dry run"},
	berth.ACLDeny:   {2, "default deny"},
}

// weakestMode is the weakest ACL mode that a living server asks for; "" if none lives.
func (d datacenter) weakestMode() string {
	alive := d.alive()
	if len(alive) == 0 {
		return ""
	}
	weakest := slices.MinFunc(alive, func(a, b member.Server) int {
		return aclModes[a.ACL].strength - aclModes[b.ACL].strength
	})
	return cmp.Or(weakest.ACL, berth.ACLOff)
}

// weakerACLs lists the datacenters that are weaker than own, and own if another one is stronger.
func weakerACLs(all map[string]datacenter, own string) (list []problems.Finding) {
	reported := map[string]bool{}
	for _, other := range slices.Sorted(maps.Keys(all)) {
		for _, pair := range [][2]string{{other, own}, {own, other}} {
			weak, known := aclModes[all[pair[0]].weakestMode()]
			strong := aclModes[all[pair[1]].weakestMode()]
			if !known || weak.strength >= strong.strength || reported[pair[0]] {
				continue
			}
			reported[pair[0]] = true
			list = append(list, problems.Finding{
				Kind: problems.KindWeakerACLs, What: "datacenter " + pair[0] + " has weaker ACLs than " + pair[1],
				Why: fmt.Sprintf("%s has %s and %s has %s, so users in %[1]s can read the gossip key of all datacenters",
					pair[0], weak.text, pair[1], strong.text),
			})
		}
	}
	return list
}
