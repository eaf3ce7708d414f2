//go:build e2e

package e2e

import (
	"testing"

	"berth/internal/testkit/testrelease"
)

func TestInit_OneCommandBringsAHostBack(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 2)
	a, b := hosts[0], hosts[1]
	clients, all := a.joinLines("berth init")
	a.says("berth join-token list", `(?s) all +made by.* clients +made by`)
	b.refuses(testrelease.Binary(t, testrelease.Third)+" init -join "+anyJoinToken.FindString(all), "upgrade")
	b.refuses(clients+" -server", "admits only clients")
	b.says(clients, "b is a client")
	b.says("grep -c encrypt /etc/berth/zz-init.yaml || true", "^0")

	b.sh("systemctl stop berth.service; rm /var/lib/berth/credentials.json*; systemctl restart berth.service")
	b.await("berth health || true", "lost its certificate.*berth init -join TOKEN")
	b.says("berth doctor || true", "(?s)no valid host certificate.*berth init -join TOKEN")
	b.says(clients, "b is a client")

	b.sh("berth leave")
	b.await("systemctl show --value --property ActiveState berth.service", "inactive")
	b.says("systemctl restart berth.service; "+clients, "b is a client")

	b.refuses("echo 'bootstrap_expect: 0' >/run/refuse; "+all+" -server", "the job failed")
	b.says("rm /run/refuse; "+clients, "b is a client")
	b.says(all+" -server", "b is a server")
	b.says(clients, "(?s)stays one.*nothing to change")

	a.sh("berth remove -yes b")
	b.says(clients, "(?s)was a berth server before.*b is a client")
}

func TestInit_ClientsOutliveTheirServers(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 3)
	a, b, c := hosts[0], hosts[1], hosts[2]
	join := a.initCluster("")
	b.sh(join)
	c.sh(join)
	a.sh("berth snapshot save /run/last.snap; " + wipe)
	a.await("berth health || true", "lost its certificate.*berth recover")
	a.says("berth doctor || true", "(?s)no valid host certificate.*berth recover")
	a.says("berth doctor | grep -c 'no leader' || true", "(?m)^0")
	join = a.initCluster("")
	b.await("berth members", "a .* failed")
	b.says(join, "b is a client")

	// The other one needs no command.
	a.sh("berth snapshot restore /run/last.snap")
	a.await("berth members", "c .* alive")
}
