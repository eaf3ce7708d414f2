//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"berth/internal/testkit/testrelease"
)

func TestInit_BesideAServerOf010(t *testing.T) {
	t.Parallel()
	release := testrelease.Binary(t, testrelease.Second)
	hosts := initHosts(t, 3)
	old, first, added := hosts[0], hosts[1], hosts[2]
	first.installPackage("first")
	added.installPackage("added")
	first.giveKey()
	join := first.initCluster("")
	key := first.sh(`sed -n 's/^encrypt: "\(.*\)"/\1/p' /etc/berth/zz-init.yaml`)
	old.start(release, "agent", "-server", "-node", "old", "-data-dir", old.data,
		"-encrypt", strings.TrimSpace(key), "-retry-join", "10.9.0.2",
		"-config", "acl: {enabled: true, default_policy: deny}")
	first.await("berth operator raft list-peers", "old")
	added.says(join, "old .* may run an older berth")
	added.says("berth members", "old +10.9.0.1:8301 +alive")
	added.says(join, "nothing to change")
}

// All that init adds to such a server is its backups, for which the agent need not restart.
func TestInit_AServerOf030WithoutSystemdInvitesAtOnce(t *testing.T) {
	t.Parallel()
	a, old := initHosts(t, 1)[0], testrelease.Binary(t, testrelease.Fourth)
	a.sh(old + " init")
	agent := a.start(old, "agent", "-config-dir", "/etc/berth")
	a.await("berth kv put works now", "Success")
	agent.stop()
	a.start(berthBin(t), "agent", "-config-dir", "/etc/berth")
	a.await("berth kv get works", "now")
	a.says("berth init -dry-run", "reload the agent")
	a.says("berth init", "berth init -join berthjoin_")
	a.await("ls /var/backups/berth", `\.snap`)
	a.says("berth init", "nothing to change")
}
