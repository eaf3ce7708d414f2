//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"berth/internal/testkit/testrelease"
)

// initServers makes a cluster of n servers with a key and a service. setUp runs on each host first.
func initServers(t *testing.T, n int, setUp func(*machine)) (hosts []*machine, join string) {
	hosts = initHosts(t, n)
	for i, m := range hosts {
		setUp(m)
		m.installPackage(string(rune('a' + i)))
	}
	join = hosts[0].initCluster("")
	for _, m := range hosts[1:] {
		m.sh(join + " -server")
	}
	last := hosts[n-1]
	last.sh("berth kv put old kept; berth services register -name web -port 80")
	hosts[0].await("berth resolve web.service.consul", "10.9.0")
	return hosts, join
}

const wipe = "systemctl stop berth.service; rm -r /var/lib/berth/*; systemctl restart berth.service"

// The cluster was set up by 0.2.0, which left no trace outside the data directory but its configuration.
func TestInit_TheFirstHostIsWiped(t *testing.T) {
	t.Parallel()
	release := testrelease.Binary(t, testrelease.Third)
	hosts, _ := initServers(t, 3, func(m *machine) { m.env = append(m.env, "BERTH="+release) })
	for _, m := range hosts {
		m.env = append(m.env, "BERTH="+berthBin(t))
		m.sh("systemctl restart berth.service")
		m.await("berth kv get old", "kept")
	}
	first := hosts[0]
	first.sh("ip link set eth0p nomaster; " + wipe)
	first.await("berth health || true", "(?s)lost its data.*berth join-token create.*berth init")
	first.refuses("berth resolve web.service.consul", "SERVFAIL")
	first.sh("ip link set eth0p master hub")
	first.await("berth kv get old", "kept")
	first.await("berth operator raft list-peers | grep -c true", "^3")
	first.await("berth health", "healthy")
}

func TestInit_TheOnlyServerIsWiped(t *testing.T) {
	t.Parallel()
	hosts, _ := initServers(t, 1, func(*machine) {})
	only := hosts[0]
	only.sh("berth snapshot save /run/last.snap; " + wipe)
	only.await("berth health || true", "`berth init` starts an empty cluster")
	only.initCluster("")
	only.sh("berth snapshot restore /run/last.snap; test ! -e /var/lib/berth/new-cluster")
	only.await("berth kv get old", "kept")
}

// Join tokens from before and after the recovery work, and so does the remedy for a server that returns.
func TestInit_AfterPeersJSON(t *testing.T) {
	t.Parallel()
	hosts, join := initServers(t, 2, func(*machine) {})
	a, b := hosts[0], hosts[1]
	id := a.sh("berth info | grep cluster_id")
	b.sh("systemctl stop berth.service")
	a.sh(`echo "[{\"id\": \"$(cat /var/lib/berth/node-id)\", \"address\": \"10.9.0.1:8300\"}]" >/var/lib/berth/raft/peers.json
		systemctl restart berth.service`)
	a.await("berth kv put new written", "Success")
	a.says("berth info", strings.TrimSpace(id)+"\n")
	a.sh("berth snapshot save /run/after.snap; berth snapshot restore /run/after.snap")

	b.sh("systemctl restart berth.service")
	for _, m := range hosts {
		m.await("berth health || true", "recovered on a, and the old data on b")
	}
	b.sh("systemctl stop berth.service; mv /var/lib/berth/raft /run; systemctl restart berth.service")
	b.await("berth kv get new", "written")

	// A wiped server cannot enter gossip, and cannot get a certificate without a leader.
	a.await("berth operator raft list-peers | grep -c true", "^2")
	b.sh("systemctl stop berth.service")
	a.sh("systemctl restart berth.service")
	a.await("berth doctor || true", "(?s)has no leader.*do not answer: b")
	b.sh(wipe)
	a.await("berth health || true", "run `berth recover` here")
	b.says("grep -c 'encrypt key with' /run/berth.log || true", "^0")
	a.sh("berth recover -yes")
	a.await("berth kv put new again", "Success")
	b.sh(join + " -server")
	b.await("berth kv get new", "again")

	for _, line := range []string{join, "berth init -join " + a.sh("berth join-token create -quiet")} {
		b.sh("berth leave")
		b.await("systemctl show --value --property ActiveState berth.service", "inactive")
		b.sh("rm -r /var/lib/berth/* /etc/berth/zz-init.yaml")
		b.says(line, "b is a client")
	}
}
