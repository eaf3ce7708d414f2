package problems

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

type votingCluster struct {
	countedCluster
	facts *Facts
}

func (c *votingCluster) Members(bool) []berth.Member { return c.facts.Members }
func (c *votingCluster) LeaderFindings() []Finding   { return c.facts.Findings }

func (c *votingCluster) AutopilotHealth() (berth.AutopilotHealth, error) {
	return *c.facts.Autopilot, nil
}

func TestMonitor_Votes(t *testing.T) {
	const noted = "no-vote d"
	member := func(status berth.MemberStatus, tags map[string]string) func(*Facts) {
		return func(f *Facts) {
			tags["build"] = "0.2.0"
			f.Members = append(f.Members, berth.Member{Name: "d", Status: status, Tags: tags})
		}
	}
	server := member(berth.MemberAlive, map[string]string{"role": "consul"})
	inRaft := func(voter bool, age time.Duration) func(*Facts) {
		return func(f *Facts) {
			server(f)
			f.Autopilot.Servers = append(f.Autopilot.Servers,
				berth.ServerHealth{Name: "d", Voter: voter, Healthy: true, StableSince: time.Now().Add(-age)})
		}
	}
	stray := func(f *Facts) {
		inRaft(true, 0)(f)
		f.Autopilot.Servers = append(f.Autopilot.Servers, berth.ServerHealth{ID: "lost", Voter: true})
	}
	conflict := func(f *Facts) {
		server(f)
		f.Findings = []Finding{OfCluster(Conflict, "d is of another cluster")}
	}
	for name, c := range map[string]struct {
		change       func(*Facts)
		atOnce, then string
	}{
		"not promoted": {inRaft(false, time.Hour), noted, noted},
		"joining":      {inRaft(false, 0), "", noted},
		"not added":    {server, noted, noted},
		"voter":        {inRaft(true, time.Hour), "", ""},
		"read replica": {member(berth.MemberAlive, map[string]string{"role": "consul", "nonvoter": "1"}), "", ""},
		"failed":       {member(berth.MemberFailed, map[string]string{"role": "consul"}), "", ""},
		"client":       {member(berth.MemberAlive, map[string]string{"role": "node"}), "", ""},
		"conflict":     {conflict, "", ""},
		"a stray vote": {stray, "stray-vote ", "stray-vote "},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := cluster()
				c.change(f)
				m := NewMonitor("dc1", "a", &votingCluster{facts: f}, new(pushingHost), storedWarnings{})
				notes := func() (got string) {
					result, err := m.Current(t.Context())
					testutil.NoError(t, err)
					for _, p := range result.Problems {
						if p.IsNote() && !p.FailsDoctor() && p.Datacenter == "dc1" {
							got += fmt.Sprint(p.Kind, " ", p.Node)
						}
					}
					return got
				}
				testutil.Equal(t, notes(), c.atOnce)
				time.Sleep(promotedWithin + time.Second)
				testutil.Equal(t, notes(), c.then)
			})
		})
	}
}
