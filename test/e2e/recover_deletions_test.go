//go:build e2e

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

const (
	forkTools = `U=b0000000-0000-4000-8000-00000000000
		api() { curl -fsS --unix-socket /var/lib/berth/cli.sock -X $1 "http://localhost/v1/$2" -d "$3"; }
		query() { api GET query/$1/explain | grep -oE '[0-9a-f-]{36}' | head -1; }
		`
	forkData = forkTools + `berth acl policy create -name old -rules 'key "a" { policy = "write" }'
		berth acl role create -name old -policy-name old
		berth acl token create -accessor ${U}1 -secret ${U}a -policy-name global-management -expires-ttl 1h -description "it's
			exit 1"
		berth kv put -- "-it's \$(a) key" 1; berth kv put tree/1 1; berth kv put tree/2 2
		berth domain add old.example.com; berth failover old dc2
		api POST query '{"Name": "old", "Service": {"Service": "web"}}'
		for s in db cache; do api PUT catalog/register '{"Node": "rds", "Address": "10.9.0.9", "Service": {"Service": "'$s'"}}'; done`

	// forkDump leaves out the ACLs, and what differs between clusters.
	forkDump = forkTools + `for path in query/old/explain query/new/explain catalog/node/rds health/node/rds operator/autopilot/configuration; do
			api GET "$path?pretty" 2>&1 | grep -vE '"(ID|.*Index)"'
		done; berth kv get -recurse | sed /^berth-repeated/d; berth domain list; api GET 'failover?pretty' | grep '"Service"' || true`

	aclDump = forkTools + "for path in tokens roles policies; do api GET acl/$path; done"
)

var reportFile = regexp.MustCompile(`\S+/differences.sh`)

// repeats runs the report that a command has named, and returns it.
func (m *machine) repeats(out string) string {
	m.t.Helper()
	file := reportFile.FindString(out)
	testutil.Equal(m.t, strings.HasPrefix(file, "/var/lib/berth/"), false) // the agent's user could replace it there
	m.sh(". " + file)
	return m.sh("cat " + file)
}

func TestRecover_DeletionsAreTheOnlyWrites(t *testing.T) {
	a, b := forked(t, forkData)
	b.sh(forkTools + `berth acl token delete -accessor-id ${U}1; berth acl role delete -name old; berth acl policy delete -name old
		berth kv delete -recurse ""; berth domain remove old.example.com; berth failover -remove old
		api DELETE query/$(query old); api PUT catalog/deregister '{"Node": "rds"}'`)
	a.sh("berth acl policy create -name later")
	want := b.sh(forkDump)
	for _, m := range []*machine{a, b} {
		m.reportsFork("1 policy on a; 1 deleted policy, 1 deleted role, 1 revoked token, 1 deleted domain, .* 4 deleted keys on b")
	}
	line := a.serverLine()
	b.refuses(atTerminal("stty cols 400; "+line, "n"), "(?s)lacks: 1 revoked token.*Nothing was changed")
	out := b.says(line, "(?s)stays revoked.*changes of this server: 1 deleted domain")
	a.refuses(forkTools+"berth kv put -token ${U}a x y", "403")
	b.repeats(out)
	a.sh("berth acl policy read -name later; berth acl policy read -name old; berth acl role read -name old")
	testutil.Equal(t, a.sh(forkDump), want)
}
