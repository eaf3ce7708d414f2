package httpapi

import (
	"cmp"
	"context"

	"berth"
)

// nodePartReader is a Store that can read some entries of a node without listing all.
type nodePartReader interface {
	NodePart(ctx context.Context, nameOrIDPrefix string, serviceIDs, checkIDs []string) (*berth.NodeServices, error)
}

// nodePart returns a node with at least the instances and checks that have these IDs, or nil.
func nodePart(c *call, nameOrIDPrefix string, serviceIDs, checkIDs []string) (*berth.NodeServices, error) {
	if store := c.s.cfg.NodeParts; store != nil {
		return store.NodePart(c.ctx, nameOrIDPrefix, serviceIDs, checkIDs)
	}
	have, _, err := c.s.cfg.Store.Node(c.ctx, nameOrIDPrefix, berth.QueryOptions{})
	return have, err
}

// catalogEntries returns what the catalog has of a node for a write of s, which may be nil, and of checks: the entries
// with their IDs, and the instances of the checks. The result is empty when the catalog does not have the node.
func catalogEntries(c *call, node string, s *berth.ServiceInstance, checks ...*berth.Check) (*berth.NodeServices, error) {
	var serviceIDs, checkIDs []string
	if s != nil {
		serviceIDs = append(serviceIDs, cmp.Or(s.ID, s.Name))
	}
	for _, k := range checks {
		serviceIDs = append(serviceIDs, k.ServiceID)
		checkIDs = append(checkIDs, cmp.Or(k.CheckID, k.Name))
	}
	have, err := nodePart(c, node, serviceIDs, checkIDs)
	if err != nil {
		return nil, err
	}
	if have == nil || have.Node == nil || !sameID(have.Node.Name, node) { // found by the beginning of an ID
		return &berth.NodeServices{}, nil
	}
	return have, nil
}

func instanceOf(have *berth.NodeServices, id string) *berth.ServiceInstance {
	for _, s := range have.Services {
		if id != "" && sameID(s.ID, id) {
			return s
		}
	}
	return nil
}

func checkOf(have *berth.NodeServices, id string) *berth.Check {
	for _, k := range have.Checks {
		if sameID(k.CheckID, id) {
			return k
		}
	}
	return nil
}
