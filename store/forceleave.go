package store

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"berth"
)

const forceLeaveTimeout = 10 * time.Second

// ForceLeave gives failed members the status of members that left. node is a name, or a pattern
// with * and ?. With prune, gossip also forgets the members. A failed agent that only the catalog
// knows, as after a restore or a reap, is removed from raft and the catalog. Of those, a pattern matches only servers.
func (s *Store) ForceLeave(node string, prune, wan bool) error {
	catalog, members := s.state().Read(), s.directory.Indexed().ByName
	err := s.directory.ForceLeave(node, prune, wan)
	if unmatched := errors.As(err, new(*berth.InvalidError)); wan || err != nil && !unmatched {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), forceLeaveTimeout)
	defer cancel()
	_, nodes := catalog.Nodes(nil)
	for _, n := range nodes {
		isPeer := s.cfg.Server && catalog.Instance(n.Name, berth.ConsulServiceID) != nil // the leader refuses a client's Deregister
		fits, _ := path.Match(node, n.Name)
		meant := strings.EqualFold(node, n.Name) || isPeer && fits && strings.ContainsAny(node, "*?")
		_, isMember := members[strings.ToLower(n.Name)]
		if !meant || isMember || !slices.ContainsFunc(catalog.NodeNamed(n.Name).Checks, isFailedAgent) {
			continue
		}
		if isPeer {
			if err := s.removeFromRaft(ctx, n.ID); err != nil {
				return err
			}
		}
		if err = s.Deregister(ctx, &berth.Deregistration{Node: n.Name}); err != nil {
			return err
		}
	}
	return err
}

func isFailedAgent(c *berth.Check) bool {
	return c.CheckID == berth.NodeHealthCheckID && c.Status == berth.StatusCritical
}
