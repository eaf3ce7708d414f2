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
	b.says(". "+reportFile.FindString(out), `^(Skipped.*\n){10}$`)
	a.sh("berth kv get untouched; berth kv delete untouched")
	testutil.Equal(t, a.sh(forkDump), want)
}

func TestRecover_TheReportOfASecondServerRepeatsNothingTwice(t *testing.T) {
	t.Parallel()
	hosts, _ := initServers(t, 3, func(*machine) {})
	a, b, c := hosts[0], hosts[1], hosts[2]
	mend := c.cut()
	c.sh("berth recover -yes")
	a.await("berth kv put tree/1 1", "Success")
	a.sh(forkTools + "berth acl token create -accessor ${U}1 -policy-name global-management; berth kv put ready yes")
	b.await("berth kv get -stale ready", "yes")
	mend()
	line := c.serverLine()
	a.repeats(a.sh(line))
	c.sh(forkTools + "berth kv get tree/1; berth kv delete -recurse tr; berth acl token delete -accessor-id ${U}1")
	b.repeats(b.sh(line))
	c.refuses(forkTools+"berth acl token read -accessor-id ${U}1", "40[34]")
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

func TestRecover_TheReportRevokesAJoinToken(t *testing.T) {
	a, b := forked(t, "berth join-token create -quiet | berth kv put leaked -")
	const revoke = "berth join-token revoke $(berth kv get leaked)"
	b.sh(revoke)
	b.repeats(b.says(a.serverLine(), "lacks: 1 revoked join token"))
	a.refuses(revoke, "0 valid join tokens")
}

func TestRecover_TheReportWidensNoRights(t *testing.T) {
	const tools = forkTools + `policy() { berth acl policy create -name $1 -rules "key \"x\" { policy = \"$2\" }"; }
		token() { n=$1; shift; berth acl token create -accessor $U$n -secret c${U#b}$n "$@"; }
		`
	a, b := forked(t, tools+"policy all write; policy gone deny; policy late deny; token 1 -policy-name all")
	b.sh(tools + `berth acl token delete -accessor-id ${U}1; berth acl token create -accessor ${U}1 -secret ${U}a -policy-name all
		policy both deny; policy fresh read; berth acl role create -name limited -policy-name both
		token 2 -policy-name all -policy-name both; token 3 -policy-name all -role-name limited
		token 4 -policy-name all -policy-name gone; token 5 -policy-name all -policy-name late; token 6 -policy-name fresh`)
	a.sh(tools + "policy both read; berth acl policy delete -name gone")
	out := b.sh(a.serverLine())
	a.sh(tools + "policy fresh write; berth acl policy delete -name late")
	for range 2 {
		b.repeats(out)
		a.sh(tools + "berth kv put -token ${U}a x y")
		for _, n := range "123456" {
			a.refuses(tools+"berth kv put -token c${U#b}"+string(n)+" x y", "403")
		}
	}
}

func TestRecover_TheReportGoesOnAfterAFailure(t *testing.T) {
	a, b := forked(t, "")
	const create = forkTools + `api POST query '{"Name": "new", "Service": {"Service": "web"}}'`
	b.sh(create + `; berth acl policy create -name new; berth kv put .. dots; berth kv put z "it's \$(plain)"`)
	out := b.sh(a.serverLine())
	a.sh(create)
	b.refuses(". "+reportFile.FindString(out), `Failed: prepared query "new"`)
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
	a.sh("berth recover -yes; berth acl policy create -name both")
	b.sh(forkTools + "berth recover -yes; berth acl token delete -accessor-id ${U}1; berth acl policy create -name both; berth kv put new 1")
	mend()
	b.repeats(b.says(a.serverLine(), "(?s)upgrade its servers first.*has deleted are back"))
	a.sh("berth kv get new")
}

func TestRecover_TheReportResumesAfterAnInterruption(t *testing.T) {
	const each = forkTools + "for n in 1 2 3 4 5 6; do "
	a, b := forked(t, each+"berth acl policy create -name p$n; done")
	b.sh(each + `id=$(api GET acl/policy/name/p$n | grep -oE '[0-9a-f-]{36}'); berth acl policy update -id $id -name old$n
		berth acl policy create -name p$n -rules 'key "x" { policy = "write" }'; berth acl token create -secret $U$n -policy-name p$n; done`)
	out := b.sh(a.serverLine())
	b.says(`sed '/^what=.token/q' `+reportFile.FindString(out)+" >/run/part; . /run/part", "^$")
	b.repeats(out)
	a.sh(each + "berth kv put -token $U$n x y; done")
}
