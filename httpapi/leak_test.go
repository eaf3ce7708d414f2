package httpapi_test

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

// TestMain fails when goroutines are left after the tests, or when an endpoint has answered none of them.
func TestMain(m *testing.M) {
	testagent.Isolate()
	status := testutil.Main(m, "berth/")
	if none := untested(); status == 0 && allRan() && len(none) > 0 {
		fmt.Fprintln(os.Stderr, "endpoints that have answered no test:\n"+strings.Join(none, "\n"))
		status = 1
	}
	os.Exit(status)
}

// allRan tells whether no flag selects tests.
func allRan() bool {
	for _, name := range []string{"test.run", "test.skip", "test.list"} {
		if flag.Lookup(name).Value.String() != "" {
			return false
		}
	}
	return true
}

// memory is what the heap and the stacks take after a collection.
func memory() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc + m.StackInuse
}
