//go:build hosts

package hosts

import (
	"regexp"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// TestFork undoes a mistaken recovery by the steps of "Old servers have returned" in docs/reference/repairs.md.
func TestFork(t *testing.T) {
	testutil.Long(t)
	const accessor, oddKey = "b0000000-0000-4000-8000-000000000001", `"it's a//key ü?#%"`
	l := lab.New(t)
	hosts := l.Cluster(3)
	stays, yields := hosts[0], hosts[2]
	join := func(h *lab.Host) string {
		return h.Sh("berth init -yes -server -join " + l.JoinToken(stays.Sh("berth join-token create")))
	}
	stays.Sh("berth operator autopilot set-config -server-stabilization-time 1s")
	join(hosts[1])
	join(yields)
	stays.Sh("berth acl token create -accessor " + accessor + ` -policy-name global-management -format=secret >/shared/admin
		berth domain add old.example.com; berth kv put gone 1`)
	yields.Await("berth kv get -stale gone")

	t.Log("a cut link is taken for a loss, and both sides write")
	eachLink := "for ip in " + stays.IP + " " + hosts[1].IP + "; do ip route "
	yields.Sh(eachLink + "add blackhole $ip; done")
	yields.Await("! berth kv get gone")
	yields.Sh("berth recover -yes; berth acl token delete -accessor-id " + accessor + `
		berth domain remove old.example.com; berth kv delete gone; berth kv put both yields; berth kv put later yields
		seq 80000 >/shared/big; berth kv put ` + oddKey + " @/shared/big")
	stays.Await("berth kv put both stays")
	yields.Sh(eachLink + "del blackhole $ip; done")
	for _, h := range hosts {
		h.Await("berth doctor | grep '1 revoked token, 1 deleted domain, 1 deleted key, 3 keys on " + yields.Name + "'")
		h.Sh("berth services register -port 80 -name on-" + h.Name)
	}
	stays.Await("getent hosts on-" + yields.Name + ".service.consul")
	yields.Await("getent hosts on-" + stays.Name + ".service.consul")

	t.Log("the join revokes the token; the report repeats what the cluster has not changed, and only once")
	report := regexp.MustCompile(`sh \S+/differences.sh`).FindString(join(yields))
	stays.Refuses("berth kv put -token-file /shared/admin x y", "ACL not found")
	stays.Sh("berth kv put later stays")
	yields.Sh(report)
	stays.Refuses("berth kv get gone", "No key")
	stays.Sh("berth domain list 2>&1 | grep 'No domains'; berth kv get both | grep stays; berth kv get later | grep stays")
	stays.Sh("berth kv get " + oddKey + " | grep . | cmp - /shared/big; berth kv delete " + oddKey)
	yields.Sh(report)
	stays.Refuses("berth kv get "+oddKey, "No key")
	for _, h := range hosts {
		h.Await("berth doctor")
	}
}
