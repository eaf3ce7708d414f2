package problems

import (
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestReapedServices_AlarmWhileTheHostIsExpected(t *testing.T) {
	missing := []Problem{{Kind: KindHostMissing, Node: "X"}}
	for name, tc := range map[string]struct {
		age          time.Duration
		since        []*berth.HistoryEntry
		now          Result
		roster, want bool
	}{
		"missing":           {age: 9 * reapedKept, roster: true, now: Result{Problems: missing}, want: true},
		"removed":           {roster: true},
		"no roster":         {want: true},
		"no roster, later":  {age: 2 * reapedKept},
		"runs elsewhere":    {now: Result{Services: []Service{{Name: "PAY"}}}},
		"the host returned": {since: []*berth.HistoryEntry{{Kind: berth.KindRegistered, Node: "x"}}},
	} {
		reap := &berth.HistoryEntry{Kind: berth.KindDeregistered, Node: "x", Service: "Pay", Text: ReapedText}
		reap.Time = time.Now().Add(-tc.age)
		tc.now.addReaped(t.Context(), &countedCluster{history: append(tc.since, reap), roster: tc.roster})
		if (len(tc.now.Reaped) == 1) != tc.want {
			t.Errorf("%s: %v", name, tc.now.Reaped)
		}
	}
	testutil.Equal(t, missing[0].Down, []string{"Pay"})
}
