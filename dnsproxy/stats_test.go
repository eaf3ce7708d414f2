package dnsproxy

import (
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/internal/testkit/testutil"
)

func TestStats_WaitsForUpstreams(t *testing.T) {
	s := start(t, sample(), upstreams(dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")))
	for range 3 { // the cache has the second and the third answer
		ask(t, s, "www.test", "A")
	}
	w := s.Stats().Waits["upstream"]
	if w.Count != 1 || w.Total <= 0 {
		t.Errorf("%+v", w)
	}

	var own waits
	own.add(3 * time.Millisecond)
	own.add(time.Minute)
	w = own.read()
	testutil.Equal(t, []uint64{w.Within[2*time.Millisecond], w.Within[5*time.Millisecond], w.Within[5*time.Second], w.Count}, []uint64{0, 1, 1, 2})
}
