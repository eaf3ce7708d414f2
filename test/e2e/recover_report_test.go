//go:build e2e

package e2e

import (
	"testing"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

func TestRecover_TheReportSparesLaterChanges(t *testing.T) {
	a, b := forked(t, forkData+"; berth acl policy create -name new")
	b.sh(forkTools + `berth kv put tree/1 b; berth kv put added b; berth kv delete tree/2; berth kv put untouched b
		berth acl policy delete -name new; berth acl policy update -name old -description b
		berth acl role update -name old -description b; berth acl token update -accessor-id ${U}1 -description b
		api DELETE query/$(query old); api PUT catalog/register '{"Node": "rds", "Address": "10.9.0.8"}'
		berth operator autopilot set-config -max-trailing-logs 77`)
	a.sh(forkTools + "berth acl token create -accessor ${U}2 -policy-name new")
	out := b.sh(a.serverLine())
	a.sh(forkTools + `for key in tree/1 tree/2 added; do berth kv put $key a; done
		berth acl policy update -name old -description a; berth acl role delete -name old; berth acl token delete -accessor-id ${U}1
		api PUT query/$(query old) '{"Name": "old", "Service": {"Service": "a"}}'; api PUT catalog/deregister '{"Node": "rds"}'
		berth operator autopilot set-config -max-trailing-logs 88`)
	want := a.sh(forkDump)
	b.says(". "+reportFile.FindString(out), `^(Skipped.*\n){6}$`)
	a.sh("berth kv get untouched; berth kv delete untouched")
	testutil.Equal(t, a.sh(forkDump), want)
}

func TestRecover_TheReportOfASecondServerRepeatsNothingTwice(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	hosts, _ := initServers(t, 3, func(*machine) {})
	a, b, c := hosts[0], hosts[1], hosts[2]
	mend := c.cut()
	c.awaitNoLeader()
	c.sh("berth recover -yes")
	a.await("berth kv put tree/1 1", "Success")
	a.sh("berth kv put ready yes")
	b.await("berth kv get -stale ready", "yes")
	mend()
	line := c.serverLine()
	a.repeats(a.sh(line))
	c.sh("berth kv get tree/1; berth kv delete -recurse tr")
	b.repeats(b.sh(line))
	c.refuses("berth kv get tree/1", "No key")
}

func TestRecover_TheReportSparesWhatARestoreBroughtBack(t *testing.T) {
	a, b := forked(t, `berth kv put restored 1; berth kv put deleted 1
		berth snapshot save /run/old.snap; berth kv delete restored`)
	a.sh("berth snapshot restore -yes /run/old.snap")
	b.sh("berth kv delete deleted")
	b.repeats(b.sh(a.serverLine()))
	a.sh("berth kv get restored")
	a.refuses("berth kv get deleted", "No key")
}

func TestRecover_TheJoinRevokesAJoinToken(t *testing.T) {
	a, b := forked(t, "berth join-token create -quiet | berth kv put leaked -")
	const revoke = "berth join-token revoke $(berth kv get leaked)"
	b.sh(revoke)
	b.says(a.serverLine(), "(?s)lacks: 1 revoked join token.*stays revoked")
	a.refuses(revoke, "0 valid join tokens")
}

func TestRecover_TheJoinRevokesOnlyTheCommonToken(t *testing.T) {
	testutil.Long(t)
	const tools = forkTools + `token() { berth acl token create -accessor $U$1 -secret $U$2 -policy-name global-management; }
		revoke() { berth acl token delete -accessor-id $U$1; }
		`
	a, b := forked(t, tools+"token 1 a; token 2 b")
	b.sh(tools + "revoke 1; token 1 c; revoke 2")
	a.sh(tools + "revoke 2; token 2 d")
	b.repeats(b.says(a.serverLine(), `changes of this server: 1 token\.`))
	a.sh(tools + "berth kv put -token ${U}d x y")
	for _, secret := range "abc" {
		a.refuses(tools+"berth kv put -token ${U}"+string(secret)+" x y", "403")
	}
}

func TestRecover_TheReportGoesOnAfterAFailure(t *testing.T) {
	testutil.Long(t)
	a, b := forked(t, "")
	const create = forkTools + `api POST query '{"Name": "new", "Service": {"Service": "web"}}'`
	b.sh(create + `; berth acl policy create -name new; berth kv put .. dots; berth kv put z "it's \$(plain)"`)
	out := b.sh(a.serverLine())
	a.sh(create)
	b.refuses(". "+reportFile.FindString(out), `(?s)Failed: prepared query "new".*Failed entries: 1\n`)
	testutil.Equal(t, a.sh("berth kv get ..; berth kv get z"), "dots\nit's $(plain)\n")
	a.sh(forkTools + "api DELETE query/$(query new)")
	b.repeats(out)
	a.sh(forkTools + "api GET query/new/explain")
}

func TestRecover_TheReportCannotNameDeletionsForAnOlderRelease(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 2)
	a, b := hosts[0], hosts[1]
	a.env = append(a.env, "BERTH="+testrelease.Binary(t, testrelease.Sixth))
	b.sh(a.initCluster("") + " -server")
	a.sh(forkTools + "berth acl token create -accessor ${U}1 -policy-name global-management; berth kv put ready yes")
	b.await("berth kv get -stale ready", "yes")
	mend := b.cut()
	a.awaitNoLeader()
	a.sh("berth recover -yes; berth acl policy create -name both")
	b.sh(forkTools + "berth recover -yes; berth acl token delete -accessor-id ${U}1; berth acl policy create -name both; berth kv put new 1")
	mend()
	b.repeats(b.says(a.serverLine(), "(?s)upgrade its servers first.*has deleted are back"))
	a.sh("berth kv get new")
}
