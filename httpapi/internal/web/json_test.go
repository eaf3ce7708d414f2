package web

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
	"berth/internal/apitypes"
	"berth/internal/testkit/testutil"
)

func testCall(t *testing.T, s *Shared, method, query string) (*Call, *httptest.ResponseRecorder) {
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), method, "/", nil)
	values, _ := url.ParseQuery(query)
	var c Call
	c.Begin(s, w, r, false)
	c.Form = Form(values)
	return &c, w
}

// marshaledList is an AppendedList.
type marshaledList []*berth.HealthEntry

func (l marshaledList) Len() int { return len(l) }

func (l marshaledList) AppendJSON(b []byte, i int) []byte {
	item, _ := json.Marshal(l[i])
	return append(b, item...)
}

// What is written in pieces is what encoding/json writes at once.
func TestWriteJSON_IsThatOfTheLibrary(t *testing.T) {
	type wrapper struct {
		Name  string
		List  []*berth.KVEntry
		ByID  map[string][]string
		Empty []string
		Left  string `json:",omitempty"`
		*apitypes.QueryMeta
	}
	long := wrapper{Name: "<a>", Left: "in", ByID: map[string][]string{}, Empty: []string{}, QueryMeta: &apitypes.QueryMeta{Index: 3}}
	var health marshaledList
	for i := range 300 {
		long.List = append(long.List, &berth.KVEntry{Key: fmt.Sprint("k", i), Value: make([]byte, i)})
		long.ByID[fmt.Sprint("é<", i)] = []string{"a", "b"}[:i%3]
		health = append(health, &berth.HealthEntry{Node: &berth.Node{Name: fmt.Sprint(i)}, Service: &berth.ServiceInstance{}})
	}
	s := NewShared(Config{})
	for i, pair := range [][2]any{
		{InPieces{long}, long}, {InPieces{&wrapper{}}, wrapper{}}, {[]InPieces{{long}}, []wrapper{long}}, {long.List, long.List}, {long.ByID, long.ByID},
		{health, []*berth.HealthEntry(health)}, {marshaledList(nil), []int{}}, {[]byte("ab"), []byte("ab")}, {true, true},
	} {
		compact, _ := json.Marshal(pair[1])
		indented, _ := json.MarshalIndent(pair[1], "", indent)
		for query, want := range map[string]string{"": string(compact), "pretty": string(indented) + "\n"} {
			c, get := testCall(t, s, "GET", query)
			c.writeJSON(409, pair[0])
			c.Rest()
			if get.Code != 409 || get.Body.String() != want {
				t.Errorf("value %d?%s: %d\n%.300s\nwant\n%.300s", i, query, get.Code, get.Body, want)
			}
			if streamed := get.Header().Get("Content-Length") == ""; len(want) > 2*pieceBytes && !streamed {
				t.Errorf("value %d?%s was held in memory", i, query)
			}
			c, head := testCall(t, s, "HEAD", query)
			c.writeJSON(200, pair[0])
			c.Rest()
			testutil.Equal(t, head.Header().Get("Content-Length"), strconv.Itoa(len(want)))
			testutil.Equal(t, head.Body.Len(), 0)
		}
	}
}

// Long computations take turns, short ones need none, and a turn that is not given back ends.
func TestWork_TakesTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Shared{turns: make(chan struct{}, 1)}
		began := time.Now()
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() {
				c, _ := testCall(t, s, "GET", "")
				defer c.Rest()
				for range 21 {
					testutil.NoError(t, c.Work())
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
		testutil.NoError(t, next.Work())
		testutil.Equal(t, time.Since(began), time.Duration(0))
		testutil.NoError(t, next.takeTurn())
		testutil.Equal(t, time.Since(began), turnLease)
		stuck.Rest()
		testutil.Equal(t, len(s.turns), 1)
		next.Rest()
	})
}
