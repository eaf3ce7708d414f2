package model

import (
	"encoding/json"
	"net/http/httptest"
	"testing"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/apitypes"
	"berth/internal/testkit/testutil"
)

func sameJSON(t *testing.T, e *berth.HealthEntry) {
	t.Helper()
	list := []*apitypes.HealthEntry{NewHealthEntry(e), NewHealthEntry(e)}
	compact, err := json.Marshal(list)
	testutil.NoError(t, err)
	indented, err := json.MarshalIndent(list, "", "    ")
	testutil.NoError(t, err)
	for pretty, want := range map[bool]string{false: string(compact), true: string(indented)} {
		w := httptest.NewRecorder()
		var c web.Call
		c.Begin(web.NewShared(web.Config{Pretty: pretty}), w, httptest.NewRequestWithContext(t.Context(), "GET", "/", nil), true)
		c.Respond(HealthList{e, e}, nil)
		if got := w.Body.String(); got != want {
			t.Fatalf("got  %s\nwant %s", got, want)
		}
	}
}

// appendEntry writes the same as encoding/json.
func TestHealthList_IsTheSameJSON(t *testing.T) {
	sameJSON(t, &berth.HealthEntry{Node: &berth.Node{}, Service: &berth.ServiceInstance{}})
	sameJSON(t, &berth.HealthEntry{
		Node: &berth.Node{ID: "i", Name: "n", Address: "a", Datacenter: "d", TaggedAddresses: map[string]string{"wan": "1", "lan": "2"},
			Meta: map[string]string{}, CreateIndex: 1, ModifyIndex: 1<<64 - 1},
		Service: &berth.ServiceInstance{Kind: "k", ID: "i", Name: "n", Tags: []string{"b", "a"}, Address: "x", Port: 80, SocketPath: "/s",
			TaggedAddresses: map[string]berth.ServiceAddress{"lan": {Address: "1", Port: 2}}, Meta: map[string]string{"a": "<&>"},
			Weights: &berth.Weights{Passing: 2, Warning: 3}, EnableTagOverride: true, CreateIndex: 5, ModifyIndex: 6},
		Checks: []*berth.Check{{Node: "n", CheckID: "c", Name: "c", Status: "passing", Notes: "\u2028", Output: "a\n\x00\"\\\xff", ServiceID: "i", ServiceName: "n",
			ServiceTags: []string{"t"}, Type: "http", Interval: "10s", Timeout: "1s", ExposedPort: 7,
			Definition: berth.CheckTarget{HTTP: "http://x/?a&b", Header: map[string][]string{"A": {"b"}}, Interval: berth.Duration(time.Second)}, CreateIndex: 8, Until: 9, By: "a<"}, {}},
	})
}

func FuzzHealthList(f *testing.F) {
	f.Add("plain", "ünï\u2029", "\x7f\x1f")
	f.Fuzz(func(t *testing.T, a, b, c string) {
		sameJSON(t, &berth.HealthEntry{
			Node:    &berth.Node{Name: a, Meta: map[string]string{b: c, a: b, c: a}},
			Service: &berth.ServiceInstance{Name: b, Tags: []string{a, c}, Meta: map[string]string{c: b}},
			Checks:  []*berth.Check{{Output: c, Name: a, ServiceTags: []string{b}}},
		})
	})
}
