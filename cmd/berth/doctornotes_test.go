package main

import (
	"encoding/json"
	"fmt"
	"testing"

	"berth"
	"berth/internal/problems"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

// Scripts of 0.6.0 read these lines, and take any other output on stdout for a fault.
func TestDoctor_KeepsNotesOutOfItsResult(t *testing.T) {
	unproven := func(node string, names ...string) *berth.NodeServices {
		n := &berth.NodeServices{Node: &berth.Node{Name: node}}
		for _, name := range names {
			n.Services = append(n.Services, &berth.ServiceInstance{ID: name, Name: name, Meta: map[string]string{
				proxied.MetaScheme: "https", proxied.MetaProof: string(proxied.Unserved), proxied.MetaUnproven: "it sends 404",
			}})
		}
		return n
	}
	list := problems.Evaluate(&problems.Facts{
		Autopilot: new(berth.AutopilotHealth), Nodes: []*berth.NodeServices{unproven("a", "x.lan", "z.lan"), unproven("b", "y.lan")},
	}).Problems
	list = append(list, problems.KindNoVote.New(problems.Problem{Node: "s4", Why: "the server s4 runs, but has no vote"}, "s4"))
	body, err := json.Marshal(list)
	testutil.NoError(t, err)
	agent := newFakeAgent(t, map[string]string{"GET /v1/health/problems": string(body), "GET /v1/catalog/datacenters": `["dc1"]`})
	const notes = "Note: the server s4 runs, but has no vote. If this lasts, run `berth health` there.\n" +
		"Note: the proxy has not served x.lan on a, y.lan on b, z.lan on a. `berth explain NAME` says why.\n"
	testutil.Equal(t, agent.ask(t, "doctor"), result{stdout: "No problems.\n", stderr: notes})
	testutil.Equal(t, agent.ask(t, "doctor", "-format=json"), result{stdout: "[]\n", stderr: notes})
}

func TestDoctor_HasItsNotesUnderALeaderOf060(t *testing.T) {
	const server = `"Status": 1, "Tags": {"role": "consul", "id": `
	responses := map[string]string{
		"GET /v1/health/problems":        `[]`,
		"GET /v1/catalog/datacenters":    `["dc1"]`,
		"GET /v1/catalog/service/consul": `[{"Node": "s1"}]`,
		"GET /v1/catalog/services":       `{"x.lan": []}`,
		"GET /v1/health/service/x.lan": fmt.Sprintf(`[{"Node": {"Node": "a"}, "Service": {"ID": "x", "Service": "x.lan",
			"Meta": {%q: "https", %q: %q, %q: "it sends 404"}}}]`, proxied.MetaScheme, proxied.MetaProof, proxied.Unserved, proxied.MetaUnproven),
		"GET /v1/operator/autopilot/state": `{"Leader": "1", "Voters": ["1"], "Servers": {"1": {"Name": "s1", "Healthy": true}}}`,
		"GET /v1/agent/members":            `[{"Name": "s1", ` + server + `"1"}}, {"Name": "s4", ` + server + `"4"}}]`,
	}
	const notes = "Note: the server s4 runs, but has no vote. If this lasts, run `berth health` there.\n" +
		"Note: the proxy has not served x.lan on a. `berth explain NAME` says why.\n"
	testutil.Equal(t, newFakeAgent(t, responses).ask(t, "doctor"), result{stdout: "No problems.\n", stderr: notes})

	// The agent's members are not those of another datacenter, but a stray vote there needs none.
	responses["GET /v1/catalog/services"] = `{}`
	responses["GET /v1/operator/autopilot/state"] = `{"Leader": "a", "Voters": ["a", "b", "c", "d", "lost"], "Servers": {"lost": {},
		"a": {"Name": "a", "Healthy": true}, "b": {"Name": "b", "Healthy": true},
		"c": {"Name": "c", "Healthy": true}, "d": {"Name": "d", "Healthy": true}}}`
	other := newFakeAgent(t, responses).ask(t, "doctor", "-datacenter", "dc2")
	other.mustSay(t, 0, "Note: a vote belongs to no host", "remove-peer -id lost")
	other.mustNotSay(t, "s4")

	responses["GET /v1/catalog/service/consul"] = `[]` // a newer leader has left them out because they are dismissed
	testutil.Equal(t, newFakeAgent(t, responses).ask(t, "doctor"), result{stdout: "No problems.\n"})
}
