//go:build e2e

package e2e

import (
	"strings"
	"testing"
)

const oldestBackup = `"$(ls /var/backups/berth/*.snap | head -n 1)"`

func TestInit_BackupsAreOnAndRestoreNoTrust(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 3)
	first, second, client := hosts[0], hosts[1], hosts[2]
	first.says("berth status", "Backup +none")
	first.says("berth init", "only server: copy its backups in /var/backups/berth off the host")
	first.says("stat -c %a:%u /var/backups/berth", "^700:7")
	join := first.initCluster("")
	client.sh(join)
	if out := second.sh(join + " -server"); strings.Contains(out, "only server") {
		t.Errorf("a second server is called the only one:\n%s", out)
	}
	for _, m := range []*machine{first, second} {
		m.await("berth snapshot inspect "+oldestBackup, `(?s)Datacenter +dc1.*Roster +1`)
	}
	client.await("berth status", `Backup +\d+s ago, on [ab]`)
	client.sh("test ! -e /var/backups/berth; ! grep backup /etc/berth/zz-init.yaml /run/berth.log")

	first.await("berth operator raft list-peers | grep -c true", "^2")
	removed := strings.TrimSpace(second.sh(`grep -oE '[0-9a-f-]{36}' /var/lib/berth/cli.token | head -n 1`))
	first.sh("berth acl token list -token " + removed + "; berth kv put colour blue; berth snapshot save /run/before.snap")
	first.sh("touch /run/mark; berth remove -yes b")
	const newer = "find /var/backups/berth -name '*.snap' -newer /run/mark"
	first.await(newer, "snap")
	invitation := first.sh("berth join-token create -quiet")

	first.sh("berth kv put colour red; sleep 2; touch /run/mark; berth snapshot restore /run/before.snap")
	first.refuses("berth acl token list -token "+removed, "ACL not found")
	first.says("berth kv get colour", "blue")
	first.await(newer, "snap")
	client.says("berth catalog nodes", `\bc\b`)
	second.sh("systemctl restart berth.service; berth init -join " + invitation)
	first.sh("! berth doctor | grep -i backup && ! grep part=backup /run/berth.log")
}

func TestInit_BackupSettingsOfTheOperatorWin(t *testing.T) {
	t.Parallel()
	m := packagedHosts(t, 1)[0]
	m.sh(`echo 'backup: {directory: ""}' >/etc/berth/backup.yaml; berth init; ! grep backup /etc/berth/zz-init.yaml`)
	m.says("berth status", "Backup +none")

	m.sh("rm /etc/berth/backup.yaml; berth init") // as on a cluster of 0.3.0
	m.await("ls /var/backups/berth", "snap")
	m.says("berth init", "nothing to change")

	// A restart adds none, once the first seconds' changes are saved.
	restart := func() string {
		m.sh("systemctl restart berth.service")
		m.await("berth kv put led yes", "")
		return m.sh("sleep 3; ls /var/backups/berth")
	}
	if before, after := restart(), restart(); before != after {
		t.Errorf("the backups were\n%s\nand are\n%s", before, after)
	}

	m.sh(`echo 'backup: {directory: /run/own}' >/etc/berth/backup.yaml; berth reload`)
	m.await("ls /run/own", "snap")
	m.says("berth init", "copy its backups in /run/own off")
	m.sh(`echo 'backup: {directory: ""}' >/etc/berth/backup.yaml; berth reload`)
	m.says("berth status", "Backup +none")
}

func TestInit_AServerThatEnrolsItselfBacksUpToItsData(t *testing.T) {
	t.Parallel()
	hosts := initHosts(t, 2)
	first, second := hosts[0], hosts[1]
	first.installPackage("a")
	first.sh("mount -o remount,ro /var/backups")
	first.says("berth init", "copy its backups in /var/lib/berth/backups off")
	second.env = append(second.env, "BERTH_JOIN_TOKEN="+strings.TrimSpace(first.sh("berth join-token create -quiet")))
	second.start(berthBin(t), "agent", "-server", "-node", "b", "-data-dir", second.data)
	second.await("berth snapshot inspect "+second.data+"/backups/*.snap", "Roster +1")
	first.await("ls /var/lib/berth/backups", "snap")
}
