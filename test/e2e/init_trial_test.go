//go:build e2e

package e2e

import (
	"path/filepath"
	"testing"
)

// The first host, which the others' retry_join names, is retired. Then it serves to try out a backup.
func TestInit_ABackupIsTriedOut(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 3)
	trial, server, client := hosts[0], hosts[1], hosts[2]
	join := trial.initCluster("")
	client.sh(join)
	server.sh(join + " -server")
	server.await("berth operator raft list-peers | grep -c true", "^2")
	server.sh("berth remove -yes a")
	backup := filepath.Join(t.TempDir(), "backup.snap")
	server.sh("berth kv put cluster restored; berth snapshot save " + backup + "; berth kv put cluster production")
	restoreOn := func(m *machine) {
		m.sh("rm /etc/berth/zz-init.yaml; " + wipe)
		m.initCluster("")
		m.sh("berth snapshot restore " + backup)
		m.await("berth kv get cluster", "restored")
	}
	restoreOn(trial)

	const roster = `grep -o '"ID":"[^"]*"' /var/lib/berth/credentials.json`
	own := server.sh(roster)
	// The client's restart falls into that of the only server.
	server.sh("systemctl stop berth.service")
	for _, m := range []*machine{client, server} {
		m.sh(": >/run/berth.log; systemctl restart berth.service")
		m.await("cat /run/berth.log", "restored a backup of this cluster|leadership gained")
		if got := m.sh(roster); got != own {
			t.Fatalf("a host has taken the trial's roster: %s, want %s", got, own)
		}
	}
	server.await("berth services register -name production -port 80", "")
	client.await("berth resolve production.service.consul", `10\.9\.0\.2`)

	// The same steps recover the cluster once its servers are lost.
	restoreOn(server)
	server.await("berth services register -name recovered -port 80", "")
	client.await("berth resolve recovered.service.consul", `10\.9\.0\.2`)
}
