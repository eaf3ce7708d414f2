package state_test

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-memdb"

	"berth"
	"berth/internal/testkit/testutil"
)

// Each change of the result wakes a blocking query, with a higher index.
func TestLookupService(t *testing.T) {
	b := newBox(t)
	add := func(name, key, value string) func() {
		return func() {
			b.register(&berth.Registration{Node: "n", Address: "10.0.0.1",
				Service: &berth.ServiceInstance{ID: name, Name: name, Meta: map[string]string{key: value}}})
		}
	}
	remove := func(id string) func() {
		return func() { b.deregister(&berth.Deregistration{Node: "n", ServiceID: id}) }
	}
	for i, step := range []struct {
		write      func()
		name, want string
	}{
		{add("a-b", "from", "api"), "a_b", ""},
		{add("a-b", berth.MetaOrigName, "A_b"), "a_b", "a-b"},
		{add("a_b", "from", "api"), "a_b", "a_b"},
		{remove("a_b"), "a_b", "a-b"},
		{remove("a-b"), "a_b", ""},
		{add("xn--one", berth.MetaNames, "api.service"), "api", "xn--one"},
		{add("xn--two", berth.MetaNames, "api.service"), "api", ""},
		{remove("xn--one"), "api", "xn--two"},
	} {
		ws := memdb.NewWatchSet()
		before, _ := b.read().LookupService(ws, step.name)
		step.write()
		after, entries := b.read().LookupService(nil, step.name)
		var got []string
		for _, e := range entries {
			got = append(got, e.Service.ID)
		}
		testutil.Equal(t, strings.Join(got, " "), step.want)
		if !hasFired(ws) || after <= before {
			t.Errorf("step %d: fired %v, index %d after %d", i, hasFired(ws), after, before)
		}
	}
}
