package testutil

import (
	"testing"
	"time"
	"unsafe"
)

// Stepped returns now, a result of time.Now, as it would be after a step of the wall clock: with the same monotonic
// reading. Package time cannot make such a value.
func Stepped(t testing.TB, now time.Time, by time.Duration) time.Time {
	t.Helper()
	type layout struct {
		_         uint64
		monotonic int64
	}
	stepped := now.Add(by)
	(*layout)(unsafe.Pointer(&stepped)).monotonic -= int64(by)
	if stepped.Sub(now) != 0 || stepped.Round(0).Sub(now) != by {
		t.Fatal("the time has no monotonic reading, or time.Time has changed")
	}
	return stepped
}
