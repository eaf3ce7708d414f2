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

// FailedProofs returns the nodes that fail the proof of one name, given all its instances, unless the name is left alone.
// A proof that has lapsed is a problem instead.
func FailedProofs(all []*berth.HealthEntry) (nodes []string) {
	unserved := proxied.BestProof(all, func(*berth.HealthEntry) bool { return true }) == proxied.Unserved
	taken := len(choice.Claiming(all)) > 0
	for _, x := range all {
		asked := x.Status() != berth.StatusCritical && proxied.ProofOf(x.Service.Meta) != proxied.Pending
		matters := taken || !proxied.LeftAlone(x.Service.Meta)
		if asked && matters && proxied.Proposes(x.Service.Meta) && (unserved || proxied.Outdone(x, all)) {
			nodes = append(nodes, x.Node.Name)
		}
	}
	return nodes
}

// proofProblems lists the proofs that have lapsed or soon will. Each host has one problem of a kind, because one mistake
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
		first := slices.Min(slices.Collect(maps.Keys(byName)))
		p := at.kind.New(Problem{Node: at.node, Service: first, Why: byName[first]}, at.node)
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
