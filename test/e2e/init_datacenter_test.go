//go:build e2e

package e2e

import "testing"

// packagedHosts returns the hosts a, b, ... as the package leaves them, with gossip that notices a failure quickly.
func packagedHosts(t *testing.T, n int) []*machine {
	const fast = "{gossip_interval: 100ms, probe_interval: 500ms, probe_timeout: 250ms, suspicion_mult: 3}"
	hosts := initHosts(t, n)
	for i, m := range hosts {
		m.sh("mkdir -p /etc/berth; echo '{gossip_lan: " + fast + ", gossip_wan: " + fast + "}' >/etc/berth/gossip.yaml")
		m.installPackage(string(rune('a' + i)))
	}
	return hosts
}

func withAndWithoutCertificates(t *testing.T, n int, test func(hosts []*machine)) {
	t.Parallel()
	for _, kind := range []string{"certificates", "key"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			hosts := packagedHosts(t, n)
			if kind == "key" {
				hosts[0].giveKey()
			}
			test(hosts)
		})
	}
}

func TestInit_SecondDatacenter(t *testing.T) {
	withAndWithoutCertificates(t, 3, func(hosts []*machine) {
		a, b, c := hosts[0], hosts[1], hosts[2]
		join := a.initCluster("-datacenter east")
		found := join + " -datacenter west"
		a.refuses("berth init -datacenter north", "cannot be renamed")
		a.refuses(found, "is a server of east")
		a.sh("berth acl policy create -name shared -rules 'operator = \"read\"'")

		before := b.installed()
		b.says(found+" -dry-run", `(?s)both directions.*retry_join_wan.*primary_datacenter: "east"`)
		b.unchanged(before)
		clients, servers := b.joinLines(found)
		a.says("berth resolve consul.service.west.consul", `10\.9\.0\.2`)
		b.says("berth resolve consul.service.east.consul; berth acl policy list", `(?s)10\.9\.0\.1.*shared`)
		b.refuses("berth kv put -http-addr 127.0.0.1:8500 x y", "403")
		b.refuses("berth acl bootstrap -http-addr 127.0.0.1:8500", "no longer allowed")
		b.says(found, "(?s)nothing to change.*"+clients)
		b.says("berth init", "(?s)nothing to change.*"+clients)
		b.refuses(join, "only server of datacenter west")
		b.refuses(join+" -datacenter east", "only server of datacenter west.*berth leave")

		c.refuses(found, `west already has servers \(b\).*join-token create`)
		c.says(servers+" -server -datacenter west", "c is a server")
		b.sh("berth leave")
		c.sh("systemctl stop berth.service; rm /var/lib/berth/serf/remote.snapshot; systemctl restart berth.service")
		c.says("cat /etc/berth/zz-init.yaml", `retry_join_wan: \["10.9.0.1:8302"\]`)
		c.await("berth resolve consul.service.east.consul", `10\.9\.0\.1`)

		// The last server of a retired datacenter has the only copy of its keys.
		c.await("berth kv put only here", "Success")
		a.await("berth remove -yes -datacenter west c", "")
		c.await("berth health || true", "was removed")
		c.refuses(join, "keys that would be lost.*berth kv export")
		c.sh("berth kv export >/run/keys.json && berth snapshot save /run/old.snap")
		for _, command := range []string{"kv put x y", "catalog nodes", "kv export -http-addr 127.0.0.1:8500"} {
			c.refuses("berth "+command, "was removed")
		}
		c.says("systemctl stop berth.service; mv /var/lib/berth/raft /run; "+join+" -server", "c is a server")
		c.says("berth kv import @/run/keys.json; berth kv get only", "here")
	})
}

func TestInit_ADatacenterIsFoundedAgain(t *testing.T) {
	withAndWithoutCertificates(t, 2, func(hosts []*machine) {
		a, b := hosts[0], hosts[1]
		found := a.initCluster("") + " -datacenter dc2"
		b.sh(found)
		a.sh("berth operator federation accept dc2") // instead of waiting for the pin
		a.sh("berth kv put old kept; berth snapshot save /run/last.snap")

		b.sh(wipe)
		b.says(found, "berth operator federation accept dc2")
		a.await("berth operator federation accept dc2", "")
		a.await("berth resolve consul.service.dc2.consul", `10\.9\.0\.2`)

		_, join := b.joinLines(found)
		a.sh(wipe)
		a.refuses(join+" -server", "server of datacenter dc1.*add -datacenter dc1")
		a.says(join+" -datacenter dc1", "(?s)snapshot restore.*berth operator federation accept dc1.*berth init -join")
		a.await("berth doctor || true", "berth operator federation accept dc1")
		a.sh("berth snapshot restore /run/last.snap")
		b.await("berth operator federation accept dc1", "")
		b.await("berth resolve consul.service.dc1.consul", `10\.9\.0\.1`)
		a.await("berth kv get old", "kept")
	})
}

func TestInit_ADatacenterFailsAndIsTriedAgain(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 2)
	a, b := hosts[0], hosts[1]
	clients, join := a.joinLines("berth init")
	found := join + " -datacenter dc2"
	before := b.installed()
	for _, c := range [][3]string{
		{"datacenter: dc2", join, "own.yaml sets datacenter to dc2.*add -datacenter dc2"},
		{"datacenter: dc3", found, "own.yaml sets datacenter to dc3"},
		{"datacenter: dc3", "berth init -datacenter dc2", "own.yaml sets datacenter to dc3"},
		{"primary_datacenter: dc2", found, "own.yaml sets primary_datacenter"},
		{"domain: lan", join, "own.yaml sets domain"},
		{"encrypt: $(berth keygen)", join, "own.yaml sets encrypt to another key"},
		{"acl: {enabled: false}", found, "own.yaml sets acl.enabled"},
		{"retry_join_wan: [10.9.0.1]", "berth init", "own.yaml sets retry_join_wan.*separate cluster"},
		{"primary_datacenter: dc1", "berth init -datacenter dc2", "separate cluster.*-datacenter dc2"},
		{"", join + " -datacenter a.b", "letters, digits"},
		{"", clients + " -datacenter dc2", "admits only clients"},
	} {
		b.refuses(`echo "{`+c[0]+`}" >/etc/berth/own.yaml; `+c[1], c[2])
	}
	a.sh("ip rule add pref 1 ipproto 6 dport 8300 blackhole")
	b.sh("rm /etc/berth/own.yaml; ip rule add pref 1 ipproto 17 dport 8302 blackhole")
	b.refuses(found, `(?s)this host cannot reach 8302/udp of a .*cannot reach 8300/tcp of this host`)
	a.sh("ip rule del pref 1")
	b.sh("ip rule del pref 1")

	// The command is held until dc1 uses the new datacenter, and then interrupted. It cannot finish without DNS.
	b.sh(`ip rule add pref 2 lookup local; ip rule del pref 0
		for port in 53 8600; do ip rule add pref 1 dport $port blackhole; done
		"$BERTH" init -join ` + anyJoinToken.FindString(join) + ` -datacenter dc2 >/run/out 2>&1 & echo $! >/run/init.pid`)
	a.await("berth resolve consul.service.dc2.consul", `10\.9\.0\.2`)
	a.await("berth members -wan -detailed", "b.dc2 .*cluster=")
	b.sh("kill $(cat /run/init.pid)")
	b.await("cat /run/out", "All changes were undone")
	b.sh("ip rule del pref 1; ip rule del pref 1")
	b.unchanged(before)
	a.says("berth operator certificates list", "b +dc2 +server +revoked")
	b.says(found, "resolve each other's names")
	a.await("berth members -wan -detailed | grep -v provisional", "b.dc2 .*alive")

	// A host that cannot see its federation is still a member.
	b.sh("systemctl stop berth.service")
	b.refuses(join+" -server", "only server of datacenter dc2.*add -datacenter dc2")
	b.says(join+" -datacenter dc1 -dry-run", "raft log aside")
	b.sh("rm /var/lib/berth/credentials.json*; systemctl restart berth.service")
	b.await("berth kv put only here", "Success")
	b.refuses(join+" -server", "only server of datacenter dc2.*add -datacenter dc2")
	b.says(found+" -server; berth kv get only", "(?s)resolve each other's names.*here")
}
