package store

import (
	"context"
	"testing"
	"time"

	"berth/internal/testutil"
)

func TestPacer_OnlyLongQueriesWait(t *testing.T) {
	var long pacer
	testutil.NoError(t, long.run(t.Context(), func() { time.Sleep(longRead) }))
	for range cap(longReads) {
		longReads <- struct{}{}
		defer func() { <-longReads }()
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	passes := 0
	testutil.NoError(t, new(pacer).run(ended, func() { passes++ }))
	testutil.Equal(t, long.run(ended, func() { passes++ }), context.Canceled)
	testutil.Equal(t, passes, 1)
}
