package lastaddr

import (
	"strings"
	"testing"

	"berth/internal/testutil"
)

const serfSnapshot = "alive: me 10.0.0.1:8301\nalive: a b 10.0.0.2:8301\nclock: 3\n" +
	"alive: c 10.0.0.3:8301\nnot-alive: c\nalive: a b [fd00::2]:8301\nalive: cut 10.0"

func TestParseMembers(t *testing.T) {
	testutil.Equal(t, parseMembers(serfSnapshot),
		map[string]string{"me": "10.0.0.1:8301", "a b": "[fd00::2]:8301", "c": "10.0.0.3:8301"})
}

func FuzzParseMembers(f *testing.F) {
	f.Add(serfSnapshot)
	f.Fuzz(func(t *testing.T, text string) {
		for _, addr := range parseMembers(text) {
			if strings.ContainsAny(addr, " \n") || !strings.Contains(text, addr) {
				t.Errorf("address %q", addr)
			}
		}
	})
}

func TestSaveInterface_TunnelYieldsOnlyToConfiguration(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		name   string
		chosen bool
		want   string
	}{{"eth0", true, "eth0"}, {"wg0", true, "wg0"}, {"eth0", true, "wg0"}, {"eth0", false, "eth0"}} {
		testutil.NoError(t, SaveInterface(dir, step.name, step.chosen))
		testutil.Equal(t, Interface(dir), step.want)
	}
}
