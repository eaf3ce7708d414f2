package store

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"berth"
	"berth/internal/problems"
	"berth/store/internal/membership"
	"berth/store/member"
)

// aclModes ranks and describes the modes. A dry run refuses as little as default allow.
var aclModes = map[string]struct {
	strength int
	text     string
}{
	berth.ACLOff:    {0, "no ACLs"},
	berth.ACLAllow:  {1, "default allow"},
	berth.ACLDryRun: {1, "ACLs in a dry run"},
	berth.ACLDeny:   {2, "default deny"},
}

// weakestMode is the weakest ACL mode that a living server asks for; "" if none lives.
func weakestMode(d membership.Datacenter) string {
	alive := d.Alive()
	if len(alive) == 0 {
		return ""
	}
	weakest := slices.MinFunc(alive, func(a, b member.Server) int {
		return aclModes[a.ACL].strength - aclModes[b.ACL].strength
	})
	return cmp.Or(weakest.ACL, berth.ACLOff)
}

// weakerACLs lists the datacenters that are weaker than own, and own if another one is stronger.
func weakerACLs(all map[string]membership.Datacenter, own string) (list []problems.Finding) {
	reported := map[string]bool{}
	for _, other := range slices.Sorted(maps.Keys(all)) {
		for _, pair := range [][2]string{{other, own}, {own, other}} {
			weak, known := aclModes[weakestMode(all[pair[0]])]
			strong := aclModes[weakestMode(all[pair[1]])]
			if !known || weak.strength >= strong.strength || reported[pair[0]] {
				continue
			}
			reported[pair[0]] = true
			list = append(list, problems.Finding{
				Kind: problems.KindWeakerACLs, What: "datacenter " + pair[0] + " has weaker ACLs than " + pair[1],
				Why: fmt.Sprintf("%s has %s and %s has %s, so users in %[1]s can read the gossip key of all datacenters",
					pair[0], weak.text, pair[1], strong.text),
			})
		}
	}
	return list
}
