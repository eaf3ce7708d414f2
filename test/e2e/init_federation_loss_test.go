//go:build e2e

package e2e

import "testing"

func TestInit_ThePrimaryIsRebuiltWithoutABackup(t *testing.T) {
	withAndWithoutCertificates(t, 2, func(hosts []*machine) {
		a, b := hosts[0], hosts[1]
		found := a.initCluster("") + " -datacenter dc2"
		b.sh(found)
		const operator = "00000000-0000-4000-8000-00000000aaaa"
		a.sh(`berth acl policy create -name ops -rules 'operator = "write"'
			berth acl role create -name on-call -policy-name ops
			berth acl token create -description pager -role-name on-call -secret ` + operator)
		b.await("berth acl token list", "pager")
		const accept = "berth operator federation accept dc1"
		b.says(accept, "is now cluster") // it is the same one

		_, join := b.joinLines(found)
		a.sh(wipe)
		a.sh(join + " -datacenter dc1")
		b.await(accept+" || true", "409|is now cluster")
		// Root's tokens are not listed, since the hosts get new ones.
		b.refuses(accept, `lacks 3 of.*\n  policy "ops"\n  role "on-call"\n  token \S+ "pager"\nRestore.*-force`)
		b.refuses(accept+" -token "+operator, `lacks 3 of.*\n.*needs acl:read.*\nRestore`)
		b.says("berth acl token list", "pager")

		b.says(accept+" -force", "is now cluster")
		b.await("berth acl token list | grep -c pager || true", "^0")
		b.await("berth resolve consul.service.dc1.consul", `10\.9\.0\.1`)
	})
}
