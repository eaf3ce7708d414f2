package roster

import (
	"context"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/hostcert"
	"berth/store/internal/membership"
)

const (
	// locateDelay gathers the news of gossip, because each edit writes the whole roster on every server.
	locateDelay = 500 * time.Millisecond
	// maxSightings fit into maxRosterRequest.
	maxSightings = 100
)

// KeepAddresses is the leader loop that records in the roster where gossip sees the hosts. Each leader does that for its
// LAN pool, and that of the primary datacenter also for the WAN pool, so that every address has one writer.
func (s *Server) KeepAddresses(ctx context.Context) {
	c, pause := s.cfg, backoff.Backoff{Min: time.Second, Max: time.Minute}
	for c.Credentials.Possible() && backoff.Sleep(ctx, locateDelay) == nil {
		lan, wan, roster := c.Directory.LANChanged.Wait(), c.Directory.WANChanged.Wait(), c.Credentials.Changed.Wait()
		if !s.recordSightings(ctx) {
			_ = backoff.SleepOr(ctx, pause.Next(), wan)
			continue
		}
		pause.Reset()
		select {
		case <-ctx.Done():
		case <-lan:
		case <-wan:
		case <-roster:
		}
	}
}

// recordSightings reports whether the roster has taken them all. A leader of 0.3.0 changes nothing, without an error.
func (s *Server) recordSightings(ctx context.Context) bool {
	for batch := range slices.Chunk(s.sightings(), maxSightings) {
		if err := s.Edit(ctx, Edit{Locate: batch}); err != nil {
			s.log.Debug("record the hosts' addresses, will try again", "err", err)
			return false
		}
		if slices.Contains(s.sightings(), batch[0]) {
			return false
		}
	}
	return true
}

// sightings lists where gossip differs from the roster.
func (s *Server) sightings() (list []hostcert.Sighting) {
	r := s.cfg.Credentials.Roster()
	if !r.Enforced() {
		return nil
	}
	lan, wan := s.cfg.Directory.Indexed().ByName, map[string]berth.Member{}
	if s.cfg.Self.InPrimary() {
		for _, m := range s.cfg.Directory.Members(true) {
			wan[strings.ToLower(m.Name)] = m
		}
	}
	for _, h := range r.Hosts {
		var inLAN berth.Member
		if h.Datacenter == s.cfg.Self.Datacenter {
			inLAN = lan[strings.ToLower(h.Node)]
		}
		// A client also leaves its pool when it is only shut down.
		if addr := lastAddress(inLAN, membership.LeavesForGood(inLAN), h.Gossip); addr != h.Gossip {
			list = append(list, hostcert.Sighting{Key: h.Key, Addr: addr})
		}
		inWAN := wan[strings.ToLower(h.Node+"."+h.Datacenter)]
		left := inWAN.Status == berth.MemberLeft || membership.LeavesForGood(inLAN) || membership.LeavesForGood(inWAN)
		if addr := lastAddress(inWAN, left, h.WANGossip); addr != h.WANGossip && h.Server {
			list = append(list, hostcert.Sighting{Key: h.Key, WAN: true, Addr: addr})
		}
	}
	return list
}

// lastAddress returns what the roster should have in place of recorded. m is zero if gossip lacks the host.
func lastAddress(m berth.Member, left bool, recorded string) string {
	switch {
	case left:
		return ""
	case m.Status == berth.MemberAlive, m.Status == berth.MemberFailed && recorded == "":
		return membership.GossipAddr(m)
	}
	return recorded
}
