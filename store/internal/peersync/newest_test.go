package peersync

import (
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/member"
	"berth/store/state"
)

func write(t *testing.T, s *state.Store, op berth.CatalogOp) {
	tx, index := s.Begin(), s.Index()+1
	testutil.Equal(t, tx.Catalog(index, 0, []berth.CatalogOp{op}), []error(nil))
	tx.Commit(index)
}

// The host's last report is that it has no instance. The replica is current from then on.
func TestSuperseded_ASilentHostsReport(t *testing.T) {
	const never = 1000
	alive, failed := berth.Member{Status: berth.MemberAlive}, berth.Member{Status: berth.MemberFailed}
	behind := berth.Member{Status: berth.MemberAlive, Tags: map[string]string{member.TagBehind: "1"}}
	other := berth.CatalogOp{Register: &berth.Registration{Node: "a", Address: "10.0.0.1", Service: container("other")}}
	removal := func(id string) berth.CatalogOp {
		return berth.CatalogOp{Deregister: &berth.Deregistration{Node: "a", ServiceID: id}}
	}
	type writes = map[int]berth.CatalogOp // by second
	for name, tc := range map[string]struct {
		member  berth.Member
		askable bool
		writes  writes
		want    int
	}{
		"it is dead":                  {failed, true, writes{20: other}, never},
		"its changes wait":            {behind, true, writes{20: other}, never},
		"the replica agrees":          {failed, true, writes{20: removal("stored-a")}, 20},
		"it agrees, but only briefly": {failed, true, writes{1: removal("stored-a"), 2: other}, never},
		"its node is removed":         {failed, true, writes{1: removal("")}, 1},
		"it writes":                   {alive, true, writes{20: other}, 26},
		"an earlier write arrives":    {alive, true, writes{2: other}, 91},
		"it cannot be asked":          {alive, false, nil, 11},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				replica, s, began := replicaWith(t), &source{node: &berth.Node{Name: "a"}}, time.Now()
				s.take(report{content: &content{Version: "1"}}, replica.Read(), 1)
				s.heard = false
				second := 0
				for ; second < never; second++ {
					if op, ok := tc.writes[second]; ok {
						write(t, replica, op)
					}
					if s.superseded(evidence{replica, 0, time.Since(began), tc.member, tc.askable}) {
						break
					}
					time.Sleep(time.Second)
				}
				testutil.Equal(t, second, tc.want)
			})
		})
	}
}
