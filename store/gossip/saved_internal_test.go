package gossip

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestClaim_StoredFormat(t *testing.T) {
	c := Claim{Pool: &Pool{cfg: Config{NodeID: "id"}}}
	testutil.Equal(t, string(c.format("10.0.0.1:8301")), "1 id 10.0.0.1:8301\n")
	for text, want := range map[string]string{
		"1 id 10.0.0.1:8301\n": "10.0.0.1:8301", "1 other 10.0.0.1:8301\n": "", "2 id 10.0.0.1:8301\n": "", "1 id": "",
	} {
		testutil.Equal(t, c.parse([]byte(text)), want)
	}
}
