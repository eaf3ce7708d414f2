package problems

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"berth"
	"berth/internal/choice"
	"berth/internal/proxied"
)

// neverServed reports whether an instance fails a proof that it has never passed, unless its name is left alone. The
// proof can be wrong, as with a 403.
func (s *service) neverServed(in placed) bool {
	proof := proxied.ProofOf(in.Meta)
	if !proxied.Proposes(in.Meta) || proof == proxied.Pending || !in.serves {
		return false
	}
	if proxied.LeftAlone(in.Meta) && len(choice.Claiming(s.entries)) == 0 {
		return false
	}
	nowhere := proxied.BestProof(s.entries, func(*berth.HealthEntry) bool { return true }) == proxied.Unserved
	return nowhere || proxied.Outdone(&berth.HealthEntry{Service: in.ServiceInstance}, s.entries)
}

// proofProblems lists the proofs that fail or soon will. Each host has one problem of a kind, because one mistake
// or one certificate often concerns all of its names.
func (c *catalog) proofProblems() (list []Problem) {
	type place struct {
		kind Kind
		node string
	}
	reasons := map[place]map[string]string{} // by name
	for _, s := range c.services {
		for _, in := range s.instances {
			kind, why := s.proofTrouble(in)
			if at := (place{kind, in.node}); kind != "" {
				if reasons[at] == nil {
					reasons[at] = map[string]string{}
				}
				reasons[at][s.Name] = cmp.Or(reasons[at][s.Name], "for "+excerpt(cmp.Or(in.ContainerName(), in.ID))+", "+why)
			}
		}
	}
	for at, byName := range reasons {
		names := slices.Sorted(maps.Keys(byName))
		p := at.kind.New(Problem{Node: at.node, Service: names[0], Services: names, Why: byName[names[0]]}, at.node)
		if len(byName) > 1 { // ACLs may hide the others
			p.What += fmt.Sprintf(" and %d more", len(byName)-1)
		}
		list = append(list, p)
	}
	return list
}

// proofTrouble returns the kind of problem that the proof of one of the service's instances has, or "".
func (s *service) proofTrouble(in placed) (_ Kind, why string) {
	passes := func(other placed) bool { return other.serves && proxied.ProofOf(other.Meta) == proxied.Served }
	switch lapsed := in.serves && proxied.ProofOf(in.Meta) == proxied.Lapsed; {
	case s.neverServed(in):
		return KindRouteUnproven, excerpt(in.Meta[proxied.MetaUnproven])
	case !lapsed && in.Meta[proxied.MetaExpires] == "":
		return "", ""
	case !lapsed:
		end, _ := time.Parse(time.RFC3339, in.Meta[proxied.MetaExpires]) // only agents set it
		return KindRouteCertificate, "the certificate expires on " + end.Format("2006-01-02 at 15:04 MST") + ", and is in the last tenth of its life"
	case proxied.ServesAPart(&berth.HealthEntry{Service: in.ServiceInstance}): // the name may lead to an upstream's address
		return KindRouteLost, excerpt(in.Meta[proxied.MetaUnproven])
	case slices.ContainsFunc(s.instances, passes):
		return KindRouteLost, excerpt(in.Meta[proxied.MetaUnproven]) + ". The name leads to other hosts"
	}
	return KindRouteBroken, excerpt(in.Meta[proxied.MetaUnproven]) + ". No other host serves the name"
}
