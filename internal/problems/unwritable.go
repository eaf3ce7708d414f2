package problems

import "berth"

// TagUnwritable is the gossip tag of a server whose disk is full or read-only. Its value is "1".
const TagUnwritable = "unwritable"

// UnwritableRemedy is the remedy for a datacenter that has such servers, and no leader.
const UnwritableRemedy = "Free some space in data_dir there, or mount it for writing: the server keeps its data, and " +
	"continues by itself. If the disk is beyond repair, stop that agent."

// UnwritableServers returns the sorted names of the living members with TagUnwritable.
func UnwritableServers(members []berth.Member) (names []string) {
	for _, m := range members {
		if isServer(m) && m.Status == berth.MemberAlive && m.Tags[TagUnwritable] == "1" {
			names = append(names, m.Name)
		}
	}
	return sortedSet(names)
}

// WhyUnwritable gives those servers as a cause.
func WhyUnwritable(names []string) string { return "the disk is full or read-only on " + Names(names) }
