package dnsview

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestHostEvidence(t *testing.T) {
	nodes := []string{"unknown", "left", "leaving", "Failed", "alive"}
	all := []string{"Failed", "left", "unknown"}
	for name, c := range map[string]struct {
		hostEvidence
		want []string
	}{
		"just started":            {hostEvidence{leaderless: true}, all[:2]},
		"never met":               {hostEvidence{leaderless: true, uptime: meetWithin}, all},
		"reaped, and returned":    {hostEvidence{leaderless: true, before: []string{"alive", "unknown"}}, all},
		"with a leader":           {hostEvidence{uptime: meetWithin}, nil},
		"a leader is just back":   {hostEvidence{before: []string{"Failed", "alive", "marked"}}, all[:1]},
		"the leader does not see": {hostEvidence{before: all, ledFor: markedWithin}, nil},
		"silent":                  {hostEvidence{leaderless: true, silent: []string{"Alive"}}, []string{"Failed", "alive", "left"}},
		"silent with a leader":    {hostEvidence{silent: []string{"Alive", "unknown"}}, all[2:]},
		"silent since before it":  {hostEvidence{silent: []string{"Alive"}, before: nodes[4:]}, nodes[4:]},
	} {
		t.Run(name, func(t *testing.T) {
			c.members = []berth.Member{
				{Name: "Alive", Status: berth.MemberAlive}, {Name: "alive", Status: berth.MemberFailed},
				{Name: "failed", Status: berth.MemberFailed}, {Name: "left", Status: berth.MemberLeft},
				{Name: "leaving", Status: berth.MemberLeaving},
			}
			testutil.Equal(t, c.failed(nodes), c.want)
		})
	}
}
