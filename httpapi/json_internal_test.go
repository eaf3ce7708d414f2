package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func testCall(t *testing.T, s *Server, method, query string) (*call, *httptest.ResponseRecorder) {
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), method, "/", nil)
	values, _ := url.ParseQuery(query)
	return &call{s: s, w: clientWriter{w, r}, r: r, ctx: r.Context(), form: form(values)}, w
}

// What is written in pieces is what encoding/json writes at once.
func TestWriteJSON_IsThatOfTheLibrary(t *testing.T) {
	type wrapper struct {
		Name  string
		List  []*berth.KVEntry
		ByID  map[string][]string
		Empty []string
		Left  string `json:",omitempty"`
		*queryMeta
	}
	long := wrapper{Name: "<a>", Left: "in", ByID: map[string][]string{}, Empty: []string{}, queryMeta: &queryMeta{Index: 3}}
	var health healthList
	var wire []*healthEntry
	for i := range 300 {
		long.List = append(long.List, &berth.KVEntry{Key: fmt.Sprint("k", i), Value: make([]byte, i)})
		long.ByID[fmt.Sprint("é<", i)] = []string{"a", "b"}[:i%3]
		health = append(health, &berth.HealthEntry{Node: &berth.Node{Name: fmt.Sprint(i)}, Service: &berth.ServiceInstance{}})
		wire = append(wire, newHealthEntry(health[i]))
	}
	s := &Server{turns: newTurns(), base: t.Context()}
	for i, pair := range [][2]any{
		{inPieces{long}, long}, {inPieces{&wrapper{}}, wrapper{}}, {[]inPieces{{long}}, []wrapper{long}}, {long.List, long.List}, {long.ByID, long.ByID},
		{health, wire}, {healthList(nil), []int{}}, {[]byte("ab"), []byte("ab")}, {true, true},
	} {
		compact, _ := json.Marshal(pair[1])
		indented, _ := json.MarshalIndent(pair[1], "", indent)
		for query, want := range map[string]string{"": string(compact), "pretty": string(indented) + "\n"} {
			c, get := testCall(t, s, "GET", query)
			c.writeJSON(409, pair[0])
			c.rest()
			if get.Code != 409 || get.Body.String() != want {
				t.Errorf("value %d?%s: %d\n%.300s\nwant\n%.300s", i, query, get.Code, get.Body, want)
			}
			if streamed := get.Header().Get("Content-Length") == ""; len(want) > 2*pieceBytes && !streamed {
				t.Errorf("value %d?%s was held in memory", i, query)
			}
			c, head := testCall(t, s, "HEAD", query)
			c.writeJSON(200, pair[0])
			c.rest()
			testutil.Equal(t, head.Header().Get("Content-Length"), strconv.Itoa(len(want)))
			testutil.Equal(t, head.Body.Len(), 0)
		}
	}
}

// Long computations take turns, short ones need none, and a turn that is not given back ends.
func TestWork_TakesTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{turns: make(chan struct{}, 1), base: t.Context()}
		began := time.Now()
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() {
				c, _ := testCall(t, s, "GET", "")
				defer c.rest()
				for range 21 {
					testutil.NoError(t, c.work())
					time.Sleep(time.Millisecond) // on the bubble's clock
				}
				if took := time.Since(began); took < 60*time.Millisecond {
					t.Errorf("a request had the CPU for itself: it ended after %v", took)
				}
			})
		}
		wg.Wait()
		testutil.Equal(t, time.Since(began), freeWork+80*time.Millisecond)

		stuck, _ := testCall(t, s, "GET", "")
		testutil.NoError(t, stuck.takeTurn())
		next, _ := testCall(t, s, "GET", "")
		began = time.Now()
		testutil.NoError(t, next.work())
		testutil.Equal(t, time.Since(began), time.Duration(0))
		testutil.NoError(t, next.takeTurn())
		testutil.Equal(t, time.Since(began), turnLease)
		stuck.rest()
		testutil.Equal(t, len(s.turns), 1)
		next.rest()
	})
}
