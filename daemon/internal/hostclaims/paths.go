package hostclaims

import (
	"slices"
	"strings"

	"berth"
	"berth/internal/proxied"
)

// All containers with one name in their proxy labels are one service. Its hosts are rivals only if each serves a path that
// the other lacks. The Owner of such a conflict is the claim's own service, and OwnerNode tells the two apart.

// paths returns what each host serves of a name: this one as it wants to, the others as the catalog says.
func (a *Arbiter) paths(catalog Catalog, name string) proxied.Paths {
	paths := proxied.Paths{}
	for _, s := range catalog.Claimants(name) {
		if proxied.Is(s.Meta) && !strings.EqualFold(s.Node, a.cfg.Node) {
			paths.Add(s.Node, s.Meta)
		}
	}
	if len(paths) == 0 {
		return nil
	}
	for i := range a.desired {
		if def := &a.desired[i]; def.Name == strings.TrimSuffix(name, ".") {
			paths.Add(a.cfg.Node, def.Meta)
		}
	}
	return paths
}

// findSplit looks for a host that serves other paths of the name, and has the better right to it. shared reports
// whether there are other hosts, and all fit this one.
func (a *Arbiter) findSplit(catalog Catalog, c claim) (found *conflict, shared bool) {
	paths, node := a.paths(catalog, c.Name), a.cfg.Node
	ours, shared := false, len(paths) > 1 // ours: an older instance is on this host, or on one with its paths
	for _, s := range catalog.Claimants(c.Name) {
		if !paths.Split(node, s.Node) {
			ours = ours || paths.Covers(s.Node, node)
			continue
		}
		shared = false
		borrower := borrows(s, c)
		yields := !ours // between equals, age decides
		if lost := a.conflicts[c] != nil; lost != borrower {
			yields = lost
		}
		if yields {
			return &conflict{claim: c, Owner: c.Service, OwnerNode: s.Node, OwnerInstance: s.ID}, false
		}
	}
	return nil, shared
}

// markProxied gives the instance of a proxied name a check that fails if the name does not lead to it. The name is all that
// such an instance is for, so doctor, `berth wait` and `berth drain` must not count it as healthy.
func (a *Arbiter) markProxied(catalog Catalog, def *berth.ServiceDefinition) {
	const remedy = ". Run all its containers on each host, or use two names"
	check := &berth.CheckDefinition{ID: "name:" + def.ID, Name: "Host name", ServiceID: def.ID, Passive: true,
		Type: berth.CheckDocker, Status: berth.StatusCritical}
	key := newClaim(def.Name+".", def.Name)
	switch c := a.conflicts[key]; {
	case c == nil || c.Borrowed:
		wider := a.paths(catalog, key.Name).Wider(a.cfg.Node)
		if len(wider) == 0 {
			return
		}
		check.Status, check.Output = berth.StatusWarning, wider[0]+" serves more paths of this name, so it leads there"+remedy
	case c.Owner == c.Service:
		check.Output = c.OwnerNode + " had this name first, and serves other paths of it" + remedy
	default:
		check.Output = "the service " + c.Owner + " had this name first. Remove the name from one of them"
	}
	def.Checks = append(slices.Clip(def.Checks), check)
}
