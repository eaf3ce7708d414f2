package httpapi_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

// No route that stores a body takes a text of 70 KB in a member that has no reason to be long.
func TestLimits_EveryBody(t *testing.T) {
	h := newHarness(t, everything)
	h.populate(t)
	member := regexp.MustCompile(`"(Name|Node|Service|ID|CheckID|Address|Description|Key|ServiceName)":"`)
	tried := 0
	for _, r := range fuzzedRequests {
		if strings.HasSuffix(r.target, "/deregister") || strings.Contains(r.body, `"Verb":"get"`) {
			continue
		}
		for _, at := range member.FindAllStringIndex(r.body, 3) {
			body := r.body[:at[1]] + strings.Repeat("x", 70_000) + r.body[at[1]:]
			if w := h.do(r.method, r.target, body); w.Code != 400 || !strings.Contains(w.Body.String(), "the limit is") {
				t.Errorf("%s %s with a long %s: %d %.100s", r.method, r.target, r.body[at[0]:at[1]], w.Code, w.Body)
			}
			tried++
		}
	}
	testutil.Equal(t, tried > 20, true)
}

// What was stored before there were limits can be read and removed.
func TestLimits_StoredDataStaysUsable(t *testing.T) {
	g := newGuarded(t, berth.ACLAllow)
	long, store := strings.Repeat("x", 70_000), g.Nodes[0].Store
	for _, id := range []string{long + "a", long + "b"} {
		testutil.NoError(t, store.Register(t.Context(), &berth.Registration{Node: "old", Address: "10.0.0.1",
			Service: &berth.ServiceInstance{ID: id, Name: "web", Tags: slices.Repeat([]string{"t"}, 10_001)}}))
	}
	_, err := store.KVApply(t.Context(), berth.KVOp{Verb: berth.KVSet, Entry: berth.KVEntry{Key: long}})
	testutil.NoError(t, err)
	var entries []berth.HealthEntry
	testutil.NoError(t, json.Unmarshal([]byte(g.want("n1", "", "GET", "/v1/health/service/web", "", 200, "").body), &entries))
	testutil.Equal(t, len(entries[1].Service.Tags), 10_001)
	g.want("n1", "", "GET", "/v1/kv/"+long, "", 200, long)
	g.want("n1", "", "PUT", "/v1/kv/"+long+"?release="+berth.NewUUID(), "", 200, "false")
	g.want("n1", "", "DELETE", "/v1/kv/"+long, "", 200, "true")
	g.want("n1", "", "PUT", "/v1/catalog/deregister", `{"Node":"old","ServiceID":"`+long+`a"}`, 200, "true")
	g.want("n1", "", "PUT", "/v1/txn", `[{"Service":{"Verb":"delete","Node":"old","Service":{"ID":"`+long+`b"}}}]`, 200, "")
	testutil.Equal(t, g.ask("n1", "", "GET", "/v1/health/service/web", "").body, "[]")
}
