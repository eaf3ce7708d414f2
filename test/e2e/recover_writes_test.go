//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestRecover_TheReportHasEachKindOfWrite(t *testing.T) {
	a, b := forked(t, forkData)
	b.sh(forkTools + `berth acl policy create -name new -rules 'key "100%" { policy = "read" }' -valid-datacenter dc1
		berth acl policy update -name old -rules 'key "a" { policy = "deny" }'
		berth acl role create -name new -policy-name new -templated-policy builtin/dns
		berth acl role update -name old -service-identity web:dc1
		berth acl token update -accessor-id ${U}1 -policy-name new
		berth acl token update -accessor-id anonymous -policy-name old
		berth acl token create -accessor ${U}2 -local -role-name new -expires-ttl 1h -templated-policy builtin/node -var name:n
		berth domain add -proxy-labels old.example.com; berth domain add new.example.com; berth failover new dc2
		api PUT query/$(query old) '{"Name": "old", "Service": {"Service": "db"}}'
		api POST query '{"Name": "new", "Service": {"Service": "web"}}'
		api PUT catalog/deregister '{"Node": "rds", "ServiceID": "cache"}'
		api PUT catalog/register '{"Node": "rds", "Address": "10.9.0.8", "Check": {"Name": "up", "ServiceID": "db"}}'
		berth operator autopilot set-config -max-trailing-logs 77; berth kv put tree/1 changed
		berth kv put empty; printf 'a\0\377\n\n' | berth kv put -flags 7 -- "-it's \$(a) 100%?/../[b]" -`)
	want := b.sh(forkDump)
	out := b.sh(a.serverLine())
	acls := a.sh(aclDump)
	report := b.repeats(out)
	testutil.Equal(t, a.sh(aclDump), acls)
	testutil.Equal(t, strings.Count(report, "which this file only lists\n#   {"), 7)
	testutil.Equal(t, a.sh(forkDump), want)
}
