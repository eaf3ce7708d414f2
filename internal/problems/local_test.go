package problems

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestWithLocal_ListsAProblemOnce(t *testing.T) {
	opened, now := time.Unix(1, 0), time.Unix(2, 0)
	reported := func(datacenter string) Problem {
		return KindHostDNS.New(Problem{Datacenter: datacenter, Node: "a", Why: "one", Since: opened}, "a")
	}
	list := WithLocal([]Problem{reported("dc2"), reported("dc1")}, "dc1", "a", []Finding{
		{Kind: KindHostDNS, Why: "one", Remedy: OnThatHost + "do"},
		{Kind: KindContainerDNS, Why: "two", Remedy: OnThatHost + "do"},
		{Kind: KindFirewall, Why: "ports"},
		{Kind: KindFirewallDNS, Why: "queries"},
	}, now)
	want := reported("dc1")
	want.Why, want.Remedy = "one; two", OnThatHost+"do"
	testutil.Equal(t, list, []Problem{
		reported("dc2"), want, KindFirewallDNS.New(Problem{Datacenter: "dc1", Node: "a", Why: "ports; queries", Since: now}, "a"),
	})
}

func TestWithLocal_LeavesOutAConsequence(t *testing.T) {
	found := []Finding{{Kind: KindHostCatalog, Why: "SERVFAIL"}}
	leaderless := []Problem{KindNoLeader.New(Problem{Datacenter: "dc1"})}
	testutil.Equal(t, len(WithLocal(leaderless, "dc1", "a", found, time.Now())), 1)
	testutil.Equal(t, len(WithLocal(leaderless, "dc2", "a", found, time.Now())), 2)
}
