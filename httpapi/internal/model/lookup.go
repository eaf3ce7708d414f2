package model

import (
	"cmp"
	"context"

	"berth"
	"berth/httpapi/internal/web"
)

// NodeParts is a Store that can read some entries of a node without listing all.
type NodeParts interface {
	NodePart(ctx context.Context, nameOrIDPrefix string, serviceIDs, checkIDs []string) (*berth.NodeServices, error)
}

// nodePart returns a node with at least the instances and checks that have these IDs, or nil.
func (rules *CatalogRules) nodePart(c *web.Call, nameOrIDPrefix string, serviceIDs, checkIDs []string) (*berth.NodeServices, error) {
	if store := rules.cfg.NodeParts; store != nil {
		return store.NodePart(c.Ctx, nameOrIDPrefix, serviceIDs, checkIDs)
	}
	have, _, err := rules.cfg.Store.Node(c.Ctx, nameOrIDPrefix, berth.QueryOptions{})
	return have, err
}

// Entries returns what the catalog has of a node for a write of s, which may be nil, and of checks: the entries
// with their IDs, and the instances of the checks. The result is empty when the catalog does not have the node.
func (rules *CatalogRules) Entries(c *web.Call, node string, s *berth.ServiceInstance, checks ...*berth.Check) (*berth.NodeServices, error) {
	var serviceIDs, checkIDs []string
	if s != nil {
		serviceIDs = append(serviceIDs, cmp.Or(s.ID, s.Name))
	}
	for _, k := range checks {
		serviceIDs = append(serviceIDs, k.ServiceID)
		checkIDs = append(checkIDs, cmp.Or(k.CheckID, k.Name))
	}
	have, err := rules.nodePart(c, node, serviceIDs, checkIDs)
	if err != nil {
		return nil, err
	}
	if have == nil || have.Node == nil || !SameID(have.Node.Name, node) { // found by the beginning of an ID
		return &berth.NodeServices{}, nil
	}
	return have, nil
}

// InstanceOf returns a node's instance with an ID, or nil.
func InstanceOf(have *berth.NodeServices, id string) *berth.ServiceInstance {
	for _, s := range have.Services {
		if id != "" && SameID(s.ID, id) {
			return s
		}
	}
	return nil
}

// CheckOf returns a node's check with an ID, or nil.
func CheckOf(have *berth.NodeServices, id string) *berth.Check {
	for _, k := range have.Checks {
		if SameID(k.CheckID, id) {
			return k
		}
	}
	return nil
}
