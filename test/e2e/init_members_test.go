//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"berth/internal/testkit/testrelease"
)

func TestInit_AReimagedFirstHostStartsASecondCluster(t *testing.T) {
	t.Parallel()
	hosts, _ := initServers(t, 3, func(*machine) {})
	a, b := hosts[0], hosts[1]
	b.await("berth operator raft list-peers | grep -c true", "^3")
	a.sh("systemctl stop berth.service; rm -r /var/lib/berth/* /etc/berth/zz-init.yaml; systemctl restart berth.service")
	a.await("berth health", "healthy")
	a.initCluster("")
	for _, m := range []*machine{a, b} {
		m.await("berth doctor || true", `(?s)There are two clusters.*berth\s+init\s+-join\s+TOKEN\s+-server`)
	}
	b.says("berth doctor | grep -c 'Host a' || true", "^0")
	a.sh("berth init -server -join " + b.sh("berth join-token create -quiet"))
	a.await("berth kv get old", "kept")
	for _, m := range []*machine{a, b} {
		m.awaitQuiet()
	}
}

func TestInit_ALostDatacenterStaysAProblemUntilItIsRetired(t *testing.T) {
	t.Parallel()
	hosts := initHosts(t, 4)
	a, b, c, d := hosts[0], hosts[1], hosts[2], hosts[3]
	for i, m := range hosts {
		m.installPackage(string(rune('a' + i)))
	}
	join := a.initCluster("")
	b.sh(join)
	clients, _ := c.joinLines(join + " -datacenter dc2")
	d.sh(clients)
	a.await("grep -o Gossip\\\": /var/lib/berth/credentials.json | wc -l", "^6")
	a.refuses("berth remove -yes -datacenter dc2", "dc2 is alive")
	for _, m := range []*machine{d, c} {
		m.sh("systemctl stop berth.service")
	}
	a.sh("systemctl restart berth.service")
	a.await("berth doctor || true", `(?s)CRITICAL.*datacenter dc2.*berth\s+remove\s+-datacenter\s+dc2`)
	for _, m := range []*machine{a, b} {
		m.await("berth catalog datacenters", "dc2")
		m.refuses("berth resolve web.service.dc2.consul", "SERVFAIL")
	}
	a.says("berth remove -yes -datacenter dc2", `(?s)its hosts \(d, c\).*Removed datacenter dc2\.`)
	a.awaitQuiet()
	b.await("berth resolve web.service.dc2.consul 2>&1 || true", "does not exist")
}

// One client runs 0.3.0, which knows nothing of addresses in the roster.
func TestInit_AServerAtANewAddressFindsAClientAndNamesAnother(t *testing.T) {
	t.Parallel()
	hosts := initHosts(t, 4)
	a, b, c, d := hosts[0], hosts[1], hosts[2], hosts[3]
	b.env = append(b.env, "BERTH="+testrelease.Binary(t, testrelease.Fourth))
	for i, m := range hosts {
		m.installPackage(string(rune('a' + i)))
	}
	join := a.initCluster("")
	for _, m := range hosts[1:] {
		m.sh(join)
	}
	a.await("grep -o '\"Gossip\":' /var/lib/berth/credentials.json | wc -l", "^4")
	d.sh("berth leave")
	for _, m := range []*machine{b, c, a} {
		m.sh("systemctl stop berth.service")
	}
	a.sh("ip addr del 10.9.0.1/24 dev eth0; ip addr add 10.9.0.9/24 dev eth0; sed -i s/10.9.0.1/10.9.0.9/ /etc/berth/*")
	for _, m := range []*machine{a, b} {
		m.sh("systemctl restart berth.service")
	}
	b.await("berth members", `a +10\.9\.0\.9:8301 +alive`)
	a.sh("sleep 25") // the grace period
	a.await("berth doctor || true", `(?s)Host c is missing.*berth\s+remove\s+c`)
	a.says("berth doctor | grep -c Host || true", "^1")
	a.sh("berth remove -yes c")
	a.await("berth doctor | grep -c Host || true", "^0")
}

func TestInit_AnOlderPrimaryGetsAddressesOnlyAfterItsUpgrade(t *testing.T) {
	t.Parallel()
	hosts := initHosts(t, 2)
	a, b := hosts[0], hosts[1]
	a.env = append(a.env, "BERTH="+testrelease.Binary(t, testrelease.Fourth))
	a.installPackage("a")
	b.installPackage("b")
	b.sh(a.initCluster("") + " -datacenter dc2")
	b.await("grep -o WANAddr /var/lib/berth/credentials.json | wc -l", "^2")
	b.sh("sum=$(cksum /var/lib/berth/credentials.json); sleep 5; test \"$sum\" = \"$(cksum /var/lib/berth/credentials.json)\"")
	b.awaitQuiet()
	a.env = append(a.env, "BERTH="+berthBin(t))
	a.sh("systemctl restart berth.service")
	b.await("grep -o Gossip\\\": /var/lib/berth/credentials.json | wc -l", "^4")
}

func TestInit_AgentFollowsANewTokenOnceItsClusterIsGone(t *testing.T) {
	t.Parallel()
	hosts := initHosts(t, 3)
	old, fresh, c := hosts[0], hosts[1], hosts[2]
	old.installPackage("old")
	fresh.installPackage("fresh")
	c.env = append(c.env, "BERTH_DATA_DIR="+c.data)
	start := func(join string) *process {
		return c.start("env", "BERTH_JOIN_TOKEN="+anyJoinToken.FindString(join), berthBin(t), "agent", "-node", "c", "-data-dir", c.data)
	}
	p := start(old.initCluster(""))
	c.await("berth members", `old .* alive`)
	other := fresh.initCluster("")

	p.stop()
	p = start(other)
	c.await("berth members", `old .* alive`)
	if log := p.Log.String(); !strings.Contains(log, "join token is of another cluster") {
		t.Errorf("no warning in the log:\n%s", log)
	}

	p.stop()
	old.sh("systemctl stop berth.service")
	start(other)
	c.await("berth members", `fresh .* alive`)
	c.await("berth health", "healthy: leader is 10.9.0.2")
}
