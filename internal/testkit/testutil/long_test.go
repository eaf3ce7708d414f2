package testutil

import (
	"flag"
	"fmt"
	"testing"
)

// skipRecorder notes a skip, which a real test would list in each summary.
type skipRecorder struct {
	testing.TB
	skipped bool
}

func (r *skipRecorder) Skip(...any) { r.skipped = true }

func TestLong_SkipsOnlyWithShort(t *testing.T) {
	before := fmt.Sprint(testing.Short())
	defer func() { NoError(t, flag.Set("test.short", before)) }()
	for _, short := range []bool{false, true} {
		NoError(t, flag.Set("test.short", fmt.Sprint(short)))
		r := &skipRecorder{TB: t}
		Long(r)
		Equal(t, r.skipped, short)
	}
}
