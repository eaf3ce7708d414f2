package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestDoctor_NotesARunningServerWithoutAVote(t *testing.T) {
	const server = `"Status": 1, "Tags": {"id": "id4", "role": "consul"}`
	const outsideRaft = `{"Leader": "id1"}`
	nonVoter := func(since time.Duration) string {
		return fmt.Sprintf(`{"Leader": "id1", "Servers": {"id4": {"StableSince": %q}}}`, time.Now().Add(since).Format(time.RFC3339))
	}
	for name, tc := range map[string]struct {
		member, state string
		noted         bool
	}{
		"not promoted":       {server, nonVoter(-time.Hour), true},
		"not added":          {server, outsideRaft, true},
		"joining":            {server, nonVoter(time.Hour), false},
		"voter":              {server, `{"Leader": "id1", "Voters": ["id4"]}`, false},
		"read replica":       {`"Status": 1, "Tags": {"role": "consul", "nonvoter": "1"}`, outsideRaft, false},
		"failed":             {`"Status": 4, "Tags": {"role": "consul"}`, outsideRaft, false},
		"client":             {`"Status": 1, "Tags": {"role": "node"}`, outsideRaft, false},
		"another datacenter": {server, `{"Leader": "id9"}`, false},
		"no operator:read":   {server, "403|Permission denied", false},
	} {
		t.Run(name, func(t *testing.T) {
			agent := newFakeAgent(t, map[string]string{
				"GET /v1/health/problems": "[]", "GET /v1/catalog/datacenters": `["dc1"]`,
				"GET /v1/operator/autopilot/state": tc.state,
				"GET /v1/agent/members":            `[{"Tags": {"id": "id1"}}, {"Name": "s4", ` + tc.member + `}]`,
			})
			said := agent.ask(t, "doctor")
			testutil.Equal(t, said.status, 0)
			testutil.Equal(t, said.stdout, "No problems.\n")
			testutil.Equal(t, strings.Contains(said.stderr, "s4 runs, but has no vote"), tc.noted)
			testutil.Equal(t, said.stderr != "", tc.noted)
		})
	}
}
