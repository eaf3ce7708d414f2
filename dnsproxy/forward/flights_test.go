package forward

import (
	"fmt"
	"testing"

	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

func TestFlights_Bounded(t *testing.T) {
	f, err := New(Options{Log: testutil.Logger(t), Concurrent: 2, Waiters: 2})
	testutil.NoError(t, err)
	join := func(i int) bool {
		name, _ := wire.PackName(fmt.Sprint("n", i))
		_, _, ok := f.flights.join(wire.NewQuery(name, dns.TypeA), &group{})
		return ok
	}
	testutil.Equal(t, []bool{join(1), join(2), join(3), join(4), join(5), join(4)}, []bool{true, true, true, true, false, true})
}
