package hostclaims

import (
	"maps"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/proxied"
)

// metaBorrowed lists an instance's borrowed names as "name=owner", separated by blanks. It tells
// the agent of a returning owner that the name is not lost.
const metaBorrowed = berth.MetaPrefix + "borrowed"

// retention is how long a conflict outlives its claimant, which may return before the owner does.
const retention = 7 * 24 * time.Hour

// claim says that a fully qualified name shall lead to a service.
type claim struct{ Name, Service string }

func newClaim(name, service string) claim {
	return claim{strings.ToLower(name), strings.ToLower(service)}
}

func (c claim) String() string { return c.Name + "=" + c.Service }

// conflict is a claim of this host to a name that another service owns.
type conflict struct {
	claim
	Owner         string
	OwnerNode     string // where the owner was seen last
	OwnerInstance string
	Borrowed      bool      `json:",omitzero"`
	ClaimantLeft  time.Time `json:",omitzero"`

	ownerLeft time.Time // not saved: after a reboot the owner has the whole grace period
}

// claims lists the claims in the metadata of a service's instance.
func claims(service string, meta map[string]string) (list []claim) {
	instance := berth.ServiceInstance{Name: service, Meta: meta}
	for name, target := range instance.DNSNames() {
		if strings.HasSuffix(name, ".") {
			list = append(list, newClaim(name, target))
		}
	}
	return list
}

// borrows reports whether an instance has the name of c only until the service of c returns.
func borrows(s *berth.ServiceInstance, c claim) bool {
	return slices.Contains(strings.Fields(s.Meta[metaBorrowed]), c.String())
}

// decide updates the conflicts and the grants, and returns the containers' definitions that the agent shall register.
func (a *Arbiter) decide(now time.Time) []berth.ServiceDefinition {
	wanted := map[claim]string{} // the container, or else the instance, of each claim
	for _, def := range a.desired {
		for _, c := range claims(def.Name, def.Meta) {
			wanted[c] = def.Meta[berth.MetaContainer]
		}
	}
	others := a.definitions(wanted)
	for _, def := range others {
		for _, c := range claims(def.Name, def.Meta) {
			if _, ofContainer := wanted[c]; !ofContainer {
				wanted[c] = def.ID
			}
		}
	}
	catalog := a.cfg.Catalog()
	for c := range wanted {
		split, shared := a.findSplit(catalog, c)
		if seen := a.findConflict(catalog, c, wanted); seen != nil {
			if old := a.conflicts[c]; old == nil || old.Owner != seen.Owner {
				a.cfg.Logger.Warn("another service owns a host name; remove it from one of them",
					"name", c.Name, "service", c.Service, "owner", seen.Owner)
			}
			a.conflicts[c] = seen
		} else if split != nil {
			a.conflicts[c] = split
		} else if old := a.conflicts[c]; old != nil && old.Owner == c.Service && shared {
			delete(a.conflicts, c)
		} else if old != nil {
			a.awaitOwner(catalog, old, now)
		}
	}
	a.grant(others)
	a.expire(wanted, now)
	if len(wanted) == 0 {
		return a.desired
	}
	defs := slices.Clone(a.desired)
	for i := range defs {
		a.rewrite(&defs[i])
		if proxied.Is(defs[i].Meta) {
			a.markProxied(catalog, &defs[i])
		}
	}
	return defs
}

// findConflict looks for an instance with a better right to the name than c has.
func (a *Arbiter) findConflict(catalog Catalog, c claim, wanted map[claim]string) *conflict {
	ours := false // an older instance is of c's own service
	for _, s := range catalog.Claimants(c.Name) {
		for _, other := range claims(s.Name, s.Meta) {
			container, stillWanted := wanted[other]
			stillWanted = stillWanted || !a.started && s.Meta[berth.MetaSource] == berth.SourceDocker
			switch {
			case other.Name != c.Name:
			case other == c:
				ours = true
			case strings.EqualFold(s.Node, a.cfg.Node) && (!stillWanted || container == wanted[c]):
				// The catalog lags behind this host, or it is another port of the same container.
			case borrows(s, c):
			case !ours || a.conflicts[c] != nil && a.conflicts[c].Owner == other.Service:
				return &conflict{claim: c, Owner: other.Service, OwnerNode: s.Node, OwnerInstance: s.ID}
			}
		}
	}
	return nil
}

// awaitOwner advances a conflict whose owner does not claim the name at present.
func (a *Arbiter) awaitOwner(catalog Catalog, c *conflict, now time.Time) {
	c.ClaimantLeft = time.Time{}
	s := catalog.Instance(c.OwnerNode, c.OwnerInstance)
	switch {
	case s != nil && !slices.Contains(claims(s.Name, s.Meta), claim{c.Name, c.Owner}):
		delete(a.conflicts, c.claim) // it was redeployed without the name, or renamed
	case c.ownerLeft.IsZero() || !catalog.Synced():
		c.ownerLeft = now
	case now.Sub(c.ownerLeft) >= Grace:
		c.Borrowed = true
	}
}

// expire forgets conflicts whose claimant has been gone for long.
func (a *Arbiter) expire(wanted map[claim]string, now time.Time) {
	for key, c := range a.conflicts {
		switch _, present := wanted[key]; {
		case present:
		case c.ClaimantLeft.IsZero():
			c.ClaimantLeft, c.ownerLeft = now, time.Time{}
		case now.Sub(c.ClaimantLeft) > retention:
			delete(a.conflicts, key)
		}
	}
}

// rewrite removes the names of other services from def, and marks the borrowed ones.
func (a *Arbiter) rewrite(def *berth.ServiceDefinition) {
	names := strings.Fields(def.Meta[berth.MetaNames])
	var borrowed []string
	for _, key := range claims(def.Name, def.Meta) {
		c := a.conflicts[key]
		if c == nil {
			continue
		}
		if c.Borrowed {
			borrowed = append(borrowed, claim{c.Name, c.Owner}.String())
			continue
		}
		names = slices.DeleteFunc(names, func(entry string) bool {
			return strings.EqualFold(entry, c.Name) || strings.EqualFold(entry, key.String())
		})
		def.Meta = withMeta(def.Meta, berth.MetaNames, names)
	}
	if len(borrowed) == 0 {
		return
	}
	marked := *def
	marked.Meta = withMeta(def.Meta, metaBorrowed, borrowed)
	if marked.Validate(berth.SourceDocker) == nil { // full metadata must not cost the registration
		*def = marked
	}
}

// withMeta returns a copy of meta, which the registrator still reads, with a list under key.
func withMeta(meta map[string]string, key string, list []string) map[string]string {
	meta = maps.Clone(meta)
	meta[key] = strings.Join(list, " ")
	return meta
}
