package store

import (
	"context"
	"slices"
	"strings"
	"time"

	"berth"
)

const forceLeaveTimeout = 10 * time.Second

// ForceLeave gives failed members the status of members that left. node is a name, or a pattern
// with * and ?. With prune, gossip also forgets the members. A failed agent that only the catalog
// knows, as after a restore, is removed from the catalog.
func (s *Store) ForceLeave(node string, prune, wan bool) error {
	isMember := slices.ContainsFunc(s.directory.LAN.Members(), func(m berth.Member) bool {
		return strings.EqualFold(m.Name, node)
	})
	n := s.state().Read().NodeNamed(node)
	if wan || isMember || n == nil || !slices.ContainsFunc(n.Checks, isFailedAgent) {
		return s.directory.ForceLeave(node, prune, wan)
	}
	ctx, cancel := context.WithTimeout(context.Background(), forceLeaveTimeout)
	defer cancel()
	return s.Deregister(ctx, &berth.Deregistration{Node: node})
}

func isFailedAgent(c *berth.Check) bool {
	return c.CheckID == berth.NodeHealthCheckID && c.Status == berth.StatusCritical
}
