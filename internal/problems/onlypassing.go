package problems

import "berth"

// TagOnlyPassing is the gossip tag of an agent whose DNS omits instances in warning. Releases up to 0.5.0 do not set it.
const TagOnlyPassing = "only_passing"

// CountOnlyPassing returns how many living members have TagOnlyPassing, and how many lack it.
func CountOnlyPassing(members []berth.Member) (with, without int) {
	for _, m := range members {
		switch {
		case m.Status != berth.MemberAlive:
		case m.Tags[TagOnlyPassing] != "":
			with++
		default:
			without++
		}
	}
	return with, without
}
