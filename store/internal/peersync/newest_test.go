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
	aliveAt := func(addr string) berth.Member { return berth.Member{Name: "a", Addr: addr, Status: berth.MemberAlive} }
	alive, failed := aliveAt("10.0.0.1"), berth.Member{Status: berth.MemberFailed}
	behind := berth.Member{Status: berth.MemberAlive, Tags: map[string]string{member.TagBehind: "1"}}
	other := berth.CatalogOp{Register: &berth.Registration{Node: "a", Address: "10.0.0.1", Service: container("other")}}
	move := berth.CatalogOp{Register: &berth.Registration{Node: "a", Address: "10.0.0.2"}}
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
		"it writes":                   {alive, true, writes{20: other}, 20},
		"it writes soon":              {alive, true, writes{6: other}, 11},
		"an earlier write arrives":    {alive, true, writes{2: other}, 91},
		"gossip has missed its move":  {alive, true, writes{20: move}, 91},
		"gossip knows of its move":    {aliveAt("10.0.0.2"), true, writes{20: move}, 20},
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
					e := evidence{replica: replica, current: true, currentFor: time.Since(began), member: tc.member, askable: tc.askable}
					if s.observe(e); s.standing(e).superseded() {
						break
					}
					time.Sleep(time.Second)
				}
				testutil.Equal(t, second, tc.want)
			})
		})
	}
}

// The host has added an instance and removed it again. The replica agrees only because it has yet to get both writes.
func TestStanding_OfAHostThatSpeaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, s := evidence{replica: replicaWith(t), current: true}, &source{node: &berth.Node{Name: "a"}}
		alive := &berth.Check{CheckID: berth.NodeHealthCheckID, Name: berth.NodeHealthCheckName, Status: berth.StatusPassing}
		write(t, e.replica, berth.CatalogOp{Register: &berth.Registration{Node: "a", Address: "10.0.0.1", Check: alive}})
		testutil.Equal(t, s.standing(e), asking)
		said := &content{Version: "1", Services: []*berth.ServiceInstance{container("stored-a")}}
		s.take(report{content: said, settled: true}, e.replica.Read(), 1)
		time.Sleep(900 * time.Millisecond)
		testutil.Equal(t, s.standing(e), speaking)
		time.Sleep(time.Second)
		testutil.Equal(t, s.standing(e), caughtUp)
		e.divided = true
		testutil.Equal(t, s.standing(e), apart)
		s.heard, s.content = false, &content{Version: "2"}
		e.member.Status, e.askable, e.currentFor = berth.MemberAlive, true, time.Hour
		s.observe(e)
		time.Sleep(time.Hour)
		testutil.Equal(t, s.standing(e), apart)
		e.current = false
		testutil.Equal(t, s.standing(e), outage)
	})
}
