package aclview

import (
	"maps"
	"slices"
	"strings"

	"berth"
)

var aclModes = map[string]string{
	berth.ACLOff:    "everything is allowed; acl.enabled: true on all servers turns access control on",
	berth.ACLAllow:  "what no rule names is allowed",
	berth.ACLDeny:   "what no rule names is refused",
	berth.ACLDryRun: "what no rule names is allowed; `berth acl report` shows what deny would refuse",
}

// Status returns the text of `berth acl status`.
func Status(s berth.ACLStatus) string {
	b := &Text{Width: 20}
	b.Field("Access control", s.Mode+": "+aclModes[s.Mode])
	switch {
	case s.Bootstrapped > 0:
		b.Field("First token", "made")
	case s.Mode != berth.ACLOff:
		b.Field("First token", "missing; make it with `berth acl bootstrap`")
	}
	b.Field("Primary datacenter", s.Primary)
	others, agreed := OtherModes(s)
	b.Section("\nServers whose configuration has another mode", others)
	switch {
	case len(others) == 0:
	case len(s.OldAgents) > 0:
		b.WriteString("The mode stays until these agents run a version of berth with ACLs: " + strings.Join(s.OldAgents, ", ") + ".\n")
	case agreed:
		b.WriteString("All servers agree, so the leader changes the mode within seconds.\n")
	default:
		b.WriteString("The mode changes when all servers have the same one. Set the same acl.enabled, acl.default_policy and acl.dry_run\n" +
			"in the configuration of each, then run `berth reload` there.\n")
	}
	return b.String()
}

// OtherModes lists the servers whose configuration has another mode than the one in force. The leader is about to change the mode when
// there are some and all servers agree.
func OtherModes(s berth.ACLStatus) (others []string, agreed bool) {
	modes := map[string]bool{}
	for _, node := range slices.Sorted(maps.Keys(s.Wanted)) {
		modes[s.Wanted[node]] = true
		if s.Wanted[node] != s.Mode {
			others = append(others, node+": "+s.Wanted[node])
		}
	}
	return others, len(others) > 0 && len(modes) == 1
}
