package telemetry

import (
	"testing"
	"time"

	"berth"
	"berth/internal/problems"
	"berth/store/member"
)

func TestReapedServices_AlarmWhileTheHostIsExpected(t *testing.T) {
	missing := []problems.Problem{{Kind: problems.KindHostMissing, Node: "X"}}
	for name, tc := range map[string]struct {
		age          time.Duration
		since        []*berth.HistoryEntry
		now          problems.Result
		roster, want bool
	}{
		"missing":           {age: 9 * reapedKept, roster: true, now: problems.Result{Problems: missing}, want: true},
		"removed":           {roster: true},
		"no roster":         {want: true},
		"no roster, later":  {age: 2 * reapedKept},
		"runs elsewhere":    {now: problems.Result{Services: []problems.Service{{Name: "PAY"}}}},
		"the host returned": {since: []*berth.HistoryEntry{{Kind: berth.KindRegistered, Node: "x"}}},
	} {
		reap := &berth.HistoryEntry{Kind: berth.KindDeregistered, Node: "x", Service: "Pay", Text: member.ReapedText}
		reap.Time = time.Now().Add(-tc.age)
		if got := reapedServices(append(tc.since, reap), tc.now, tc.roster); (len(got) == 1) != tc.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
