package problems

import (
	"berth"
	"berth/internal/choice"
	"berth/internal/proxied"
)

// FailedProofs returns the nodes that fail the proof of one name, given all its instances, unless the name is left alone.
func FailedProofs(all []*berth.HealthEntry) (nodes []string) {
	unserved := proxied.BestProof(all, func(*berth.HealthEntry) bool { return true }) == proxied.Unserved
	taken := len(choice.Claiming(all)) > 0
	for _, x := range all {
		asked := x.Status() != berth.StatusCritical && proxied.ProofOf(x.Service.Meta) != proxied.Pending
		matters := taken || !proxied.LeftAlone(x.Service.Meta)
		if asked && matters && (unserved || proxied.Outdone(x, all)) {
			nodes = append(nodes, x.Node.Name)
		}
	}
	return nodes
}
