package main

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

const mayBeIncomplete = "Other clients may exist: berth sees neither open connections nor names that Docker resolves."

const lookupsJSON = `[{"Node":"a","Lookups":[
	{"Service":"web","Name":"web","Container":"shop\u001b[2J","Result":"ok","Count":4},
	{"Service":"web","Name":"web.short.consul","Container":"shop\u001b[2J"},
	{"Service":"web","Container":"job","Stopped":true},
	{"Service":"web","Address":"10.0.0.8","Datacenter":"dc2"},
	{"Service":"webb","Address":"10.0.0.9","Result":"not-found","Suggestion":"web"}]},
	{"Node":"b","Warning":"no response"},{"Node":"c","Warning":"no response"}]`

func TestLookups(t *testing.T) {
	for _, x := range []struct {
		args, response string
		status         int
		out, err       string
	}{
		{"", lookupsJSON, 0, `shop\x1b[2J`, "Warning: b, c: no response\n"},
		{"web", lookupsJSON, 0, "not found; did you mean web?", mayBeIncomplete},
		{"web -format json", lookupsJSON, 0, `"Stopped": true`, "no response"},
		{"web", "[]", 0, "", mayBeIncomplete},
		{"web", `[{"Since":"2020-01-02T12:00:00Z"}]`, 0, "", "Recording began"},
		{"blue.web", "[]", 0, "", "not a DNS name"},
		{"wbe.service.consul", "[]", 0, "", "There is no service wbe; did you mean web?"},
		{"web", "500|No known Consul servers", 0, "own-client", "only this host's"},
		{"web -datacenter dc2", "500|No path", 1, "", "No path"},
		{"web", "404|", 1, "", "newer version"},
		{"web db", "[]", 1, "", "give one service"},
	} {
		a := newFakeAgent(t, map[string]string{
			"GET /v1/catalog/lookups": x.response, "GET /v1/catalog/services": `{"web":[]}`,
			"GET /v1/agent/lookups": `{"Lookups":[{"Container":"own-client"}]}`,
		})
		r := a.ask(t, strings.Fields("lookups "+x.args)...)
		if r.status != x.status || !strings.Contains(r.stdout, x.out) || !strings.Contains(r.stderr, x.err) {
			t.Errorf("lookups %s: %+v", x.args, r)
		}
	}
}

func TestDrain_NamesClientsOnStderr(t *testing.T) {
	for response, want := range map[string]string{
		lookupsJSON: "web: looked up by shop\\x1b[2J on a; see `berth lookups web`\n" +
			"web: the list of its clients is incomplete: b, c: no response\n",
		"[]": "", "404|": "", "403|Permission denied": "", "{": "",
	} {
		a := drainAgent(t, entry("a", "web", "w1"), entry("b", "web", "w2"))
		a.answers["GET /v1/catalog/lookups"] = response
		r := a.ask(t, "drain", "w1")
		testutil.Equal(t, r.status, 0)
		testutil.Equal(t, r.stderr, want)
		testutil.Equal(t, r.stdout,
			"web: 1 healthy instance will be left\nDrained w1 on a until `berth drain -end` puts it back\n")
	}
}
