package catalogapi

import (
	"context"
	"fmt"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"weak"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/testkit/testutil"
)

// anyService has one instance of every service, with a check that has this output.
type anyService struct {
	Store
	output string
}

func (s anyService) Service(_ context.Context, name string, _ berth.QueryOptions) ([]*berth.HealthEntry, berth.QueryMeta, error) {
	return []*berth.HealthEntry{{Node: &berth.Node{Name: "n"}, Service: &berth.ServiceInstance{Name: name},
		Checks: []*berth.Check{{Name: "up", Output: s.output}}}}, berth.QueryMeta{}, nil
}

// A client that asks for ever new spellings does not make answers pile up.
func TestHealthService_KeptAnswersAreBounded(t *testing.T) {
	output := strings.Repeat("x", 200<<10)
	h, shared := New(Config{Store: anyService{output: output}}), web.NewShared(web.Config{})
	for i := range 50 {
		w := httptest.NewRecorder()
		var c web.Call
		c.Begin(shared, w, httptest.NewRequestWithContext(t.Context(), "GET", "/", nil), true)
		c.Endpoint, c.Rights, c.Tail = &web.Endpoint{}, &acl.Rights{Off: true}, fmt.Sprint("web", i)
		c.Respond(h.HealthService(&c))
		if w.Code != 200 || !strings.Contains(w.Body.String(), output) {
			t.Fatalf("got %d %.100s", w.Code, w.Body)
		}
		n := 0
		for k, a := range h.health.answers {
			n += a.size(k)
		}
		testutil.Equal(t, h.health.bytes, n)
		if n == 0 || n > 8<<20 {
			t.Fatalf("%d bytes are kept", n)
		}
	}
}

// The response to ?passing may be "[]" for any number of instances, so its size says nothing about theirs.
func TestHealthCache_KeepsNoInstanceAlive(t *testing.T) {
	var cache healthCache
	key, entries := healthKey{"web", true}, []*berth.HealthEntry{{}}
	instance, made := weak.Make(entries[0]), cache.add(key, entries, nil)
	runtime.GC()
	testutil.Equal(t, cache.find(key, entries) == made, true)
	runtime.GC()
	testutil.Equal(t, instance.Value() == nil, true)
	testutil.Equal(t, cache.find(key, []*berth.HealthEntry{{}}) == nil, true)
}
