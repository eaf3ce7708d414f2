//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// forked returns two servers that have each recovered their cluster, after a script has run in it.
func forked(t *testing.T, before string) (a, b *machine) {
	t.Parallel()
	hosts := packagedHosts(t, 3)
	a, b = hosts[0], hosts[1]
	join := a.initCluster("")
	b.sh(join + " -server")
	hosts[2].sh(join + " -datacenter dc2") // for failovers
	a.sh(before + "\nberth kv put ready yes")
	b.await("berth kv get -stale ready", "yes")
	defer b.cut()()
	a.awaitNoLeader()
	a.sh("berth recover -yes")
	b.sh("berth recover -yes")
	return a, b
}

func TestRecover_AnExportWithoutSpaceStaysPending(t *testing.T) {
	testutil.Long(t)
	a, b := forked(t, forkTools+"berth acl token create -accessor ${U}1 -secret ${U}a -policy-name global-management")
	b.sh(forkTools + "berth acl token delete -accessor-id ${U}1")
	b.sh(`head -c 300000 /dev/urandom | berth kv put only -
		mkdir /run/small; mount -t tmpfs -o size=64k tmpfs /run/small
		cp -a /etc/berth /run/conf; mount -t tmpfs -o size=64k tmpfs /etc/berth; cp -a /run/conf/. /etc/berth`)
	line := a.serverLine()
	out, err := b.try("export TMPDIR=/run/small; " + line)
	if err == nil || strings.Contains(out, "delete it") || !strings.Contains(out, "no space left") {
		t.Fatalf("got %v after:\n%s", err, out)
	}
	a.await("berth doctor || true", "former data of b is not exported")

	b.sh("mount -o remount,size=$(($(df --output=used /var/lib | tail -1) + 100))k /var/lib")
	b.refuses(line, "differences.sh: no space left")
	b.sh("test ! -e /var/lib/berth/before-*/differences.sh; mount -o remount,size=4g /var/lib")

	b.importsFrom(b.sh(line))
	a.sh("berth kv get only >/dev/null")
	a.refuses(forkTools+"berth kv put -token ${U}a x y", "403")
	a.await("berth doctor | grep -c exported || true", "^0")
}

func TestRecover_AnExportOfCorruptFilesFailsNoJoin(t *testing.T) {
	testutil.Long(t)
	a, b := forked(t, "")
	line := a.serverLine()
	b.refuses("mkdir /run/small; mount -t tmpfs -o size=4k tmpfs /run/small; export TMPDIR=/run/small; "+line, "no space left")
	b.sh("find /var/lib/berth/before-init-*/raft -type f -exec shred -n 1 -x {} +")
	b.says(strings.TrimSuffix(line, " -server"), "(?s)Warning: .* is not exported.*b is a server")
	a.await("berth doctor || true", "former data of b is not exported")
	b.sh("rm -r /var/lib/berth/before-init-*")
	a.await("berth doctor | grep -c exported || true", "^0")
}
