package main

import (
	"slices"
	"strings"
	"testing"
)

// Scripts and units tell a wrong command line of these commands from a failure.
func TestUsageStatus_AfterAWrongFlag(t *testing.T) {
	for _, s := range specs() {
		words, want := strings.Fields(s.Name), 1
		if slices.Contains([]string{"agent", "registrator", "sidecar", "init", "host"}, words[0]) {
			want = 2
		}
		if r := berthCommand(t, nil, "", append(words, "-no-such-flag")...); r.status != want {
			t.Errorf("%s: got %+v, want status %d", s.Name, r, want)
		}
	}
}
