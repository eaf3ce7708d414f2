package reads

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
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

func TestLastList_SharesEqualListsForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l lastList[int]
		first := make([]int, longList+1)
		l.share(first)
		testutil.Equal(t, &l.share(slices.Clone(first))[0] == &first[0], true)
		other := slices.Clone(first)
		other[longList] = 1
		testutil.Equal(t, l.share(other)[longList], 1)
		time.Sleep(listKept + time.Second)
		testutil.Equal(t, l.list.Load() == nil, true)
	})
}
