package membership

import (
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestMemberIndex_ListsMembersOnlyWhenTheyMayHaveChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var index memberIndex
		status, lists := berth.MemberAlive, 0
		shown := func() berth.MemberStatus {
			return index.get(func() []berth.Member {
				lists++
				return []berth.Member{{Name: "Web", Status: status}}
			}).ByName["web"].Status
		}
		for range 10 {
			testutil.Equal(t, shown(), berth.MemberAlive)
		}
		testutil.Equal(t, lists, 1)

		status = berth.MemberLeaving // without an event
		time.Sleep(memberIndexAge)
		testutil.Equal(t, shown(), status)

		status = berth.MemberLeft
		index.changed()
		testutil.Equal(t, shown(), status)
	})
}
