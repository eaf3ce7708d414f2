package main

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// What is broken comes first, with the output of its check. A name can be a service, a host or a tag.
func TestLive_Instances(t *testing.T) {
	a := startLive(t, "-dev")
	a.want("services", "register", "-name", "cart", "-port", "80", "-tag", "blue")
	a.want("services", "register", "-name", "web", "-port", "81")
	a.want("maint", "-enable", "-service", "web", "-reason", "new disk", "-for", "1h")
	first := func(args ...string) string {
		lines := strings.Split(a.want(args...), "\n")
		fields := strings.Fields(lines[1])
		return fields[0] + " " + fields[3]
	}
	testutil.Equal(t, first("instances"), "web maintenance")
	testutil.Equal(t, first("instances", "blue"), "cart passing")
	testutil.Equal(t, strings.Count(a.want("instances", "-broken", "n1"), "\n"), 2)
	if got := a.want("instances", "web"); !strings.Contains(got, "new disk (until ") {
		t.Errorf("nothing says why:\n%s", got)
	}
}
