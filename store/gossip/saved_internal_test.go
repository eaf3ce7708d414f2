package gossip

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

func TestClaim_StoredFormat(t *testing.T) {
	c := Claim{Pool: &Pool{cfg: Config{NodeID: "id"}}}
	testutil.Equal(t, string(c.format("10.0.0.1:8301")), "1 id 10.0.0.1:8301\n")
	for text, want := range map[string]string{
		"1 id 10.0.0.1:8301\n": "10.0.0.1:8301", "1 other 10.0.0.1:8301\n": "", "2 id 10.0.0.1:8301\n": "", "1 id": "",
	} {
		testutil.Equal(t, c.parse([]byte(text)), want)
	}
}
