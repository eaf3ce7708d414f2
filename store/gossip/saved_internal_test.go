package gossip

import (
	"os"
	"testing"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

func TestClaim_StoredFormat(t *testing.T) {
	c := Claim{Dir: t.TempDir(), Pool: &Pool{cfg: Config{NodeID: "id"}}}
	c.record("10.0.0.1:8301")
	file := datadir.NodeAddress.In(c.Dir)
	stored, err := os.ReadFile(file.Path)
	testutil.NoError(t, err)
	testutil.Equal(t, string(stored), "1 id 10.0.0.1:8301\n")
	for text, want := range map[string]string{
		"1 id 10.0.0.1:8301\n": "10.0.0.1:8301", "1 other 10.0.0.1:8301\n": "", "2 id 10.0.0.1:8301\n": "", "1 id": "",
	} {
		testutil.NoError(t, file.Write([]byte(text)))
		testutil.Equal(t, c.home(), want)
	}
}
