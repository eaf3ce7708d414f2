package problems

import "slices"

// Alarms returns the part of an agent's list that is fit for notifications and metrics. Without a leader the list is
// not complete, so only the reason for that counts, and what is missing has not been resolved. A host that is out of
// its cluster raises no alarm, since its operator has asked for that.
func Alarms(list []Problem, self string, hasLeader bool) (alarms []Problem, complete bool) {
	if slices.ContainsFunc(list, func(p Problem) bool { return p.Kind == KindLeft && p.Node == self }) {
		return nil, false
	}
	for _, p := range list {
		if p.Kind == KindNoLeader || p.Kind == KindCertificate && p.Node == self && !hasLeader {
			return []Problem{p}, false
		}
	}
	return list, true
}
