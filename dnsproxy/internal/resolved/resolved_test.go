package resolved

import (
	"fmt"
	"testing"

	"berth/internal/testkit/testutil"
)

// TestHost_Owners in cmd/berth reads from a real resolved.
const (
	domains  = `"Domains":{"data":[[0,"consul",true],[4,"vpn.example",true],[5,"unused",false]]}`
	withPort = `{"data":[{"DNSEx":{"data":[[0,2,[10,0,0,1],0,""],[4,2,[10,8,0,1],5353,""]]},` +
		domains + `}]}`
	before246 = `{"data":[{"DNS":{"data":[[4,2,[10,8,0,1]]]},` + domains + `}]}`
)

func TestParse(t *testing.T) {
	for out, want := range map[string]string{withPort: "5353", before246: "53"} {
		links, err := parse([]byte(out))
		testutil.NoError(t, err)
		testutil.Equal(t, len(links), 1)
		testutil.Equal(t, fmt.Sprint(links[0].index, links[0].servers, links[0].domains),
			"4 [10.8.0.1:"+want+"] [vpn.example]")
	}
}

func FuzzParse(f *testing.F) {
	f.Add(withPort)
	f.Add(before246)
	f.Fuzz(func(t *testing.T, out string) {
		links, _ := parse([]byte(out))
		for _, l := range links {
			if len(l.servers) == 0 || !l.servers[0].IsValid() {
				t.Fatalf("a link without a server: %v", l)
			}
		}
	})
}
