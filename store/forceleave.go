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
// knows, as after a restore or a reap, is removed from raft and the catalog.
func (s *Store) ForceLeave(node string, prune, wan bool) error {
	_, isMember := s.directory.Indexed().ByName[strings.ToLower(node)]
	n := s.state().Read().NodeNamed(node)
	if wan || isMember || n == nil || !slices.ContainsFunc(n.Checks, isFailedAgent) {
		return s.directory.ForceLeave(node, prune, wan)
	}
	ctx, cancel := context.WithTimeout(context.Background(), forceLeaveTimeout)
	defer cancel()
	if s.cfg.Server && s.state().Read().Instance(node, berth.ConsulServiceID) != nil { // the leader refuses a client's Deregister
		if err := s.removeFromRaft(ctx, n.Node.ID); err != nil {
			return err
		}
	}
	return s.Deregister(ctx, &berth.Deregistration{Node: node})
}

func isFailedAgent(c *berth.Check) bool {
	return c.CheckID == berth.NodeHealthCheckID && c.Status == berth.StatusCritical
}
