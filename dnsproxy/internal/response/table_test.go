package response

import (
	"fmt"
	"testing"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// Clients can invent any number of names for one large answer.
func TestLimits_BytesOfKeptAnswers(t *testing.T) {
	var kept Table
	megabyte := []Record{{Body: make([]byte, 1<<20)}}
	for i := range 2000 {
		name, _ := wire.PackName(fmt.Sprint("n", i%1000, ".wild"))
		kept.Keep(wire.NewQuery(name, dns.TypeTXT), &Response{Records: megabyte}, time.Now())
	}
	if n := kept.Len(); n < tableBytes>>21 || n > tableBytes>>20+tableShards {
		t.Errorf("%d answers of 1 MiB are kept", n)
	}
	testutil.Equal(t, kept.bytes.Load(), int64(kept.Len())*estimateSize(&Response{Records: megabyte}))
}
