package gossip

import (
	"strings"
	"testing"

	"berth/internal/testutil"
)

const serfSnapshot = "alive: me 10.0.0.1:8301\nalive: a b 10.0.0.2:8301\nclock: 3\n" +
	"alive: c 10.0.0.3:8301\nnot-alive: c\nalive: a b [fd00::2]:8301\nalive: cut"

func TestSnapshotMembers(t *testing.T) {
	testutil.Equal(t, snapshotMembers(serfSnapshot, "me"), []string{"[fd00::2]:8301"})
}

func FuzzSnapshotMembers(f *testing.F) {
	f.Add(serfSnapshot)
	f.Fuzz(func(t *testing.T, text string) {
		for _, addr := range snapshotMembers(text, "me") {
			if strings.ContainsAny(addr, " \n") || !strings.Contains(text, " "+addr) {
				t.Errorf("address %q", addr)
			}
		}
	})
}
