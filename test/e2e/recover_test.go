//go:build e2e

package e2e

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// lose ends a host without a goodbye, and takes it off the network until back is called.
func (m *machine) lose() (back func()) {
	m.sh(`ip link set eth0 down; kill -9 "$(cat /run/berth.pid)"`)
	return func() { m.sh("ip link set eth0 up; systemctl restart berth.service") }
}

func (m *machine) saveBackup() string {
	file := filepath.Join(m.t.TempDir(), "backup.snap")
	m.sh("berth snapshot save " + file)
	return file
}

// commandFor returns the line that the output of `berth recover` has for a host that is not back.
func commandFor(t *testing.T, out, node string) string {
	t.Helper()
	line := regexp.MustCompile(`not back: (?:\w+, )*` + node + `\b.*\s+(berth .*)`).FindStringSubmatch(out)
	if line == nil {
		t.Fatalf("no command for %s in:\n%s", node, out)
	}
	return line[1]
}

// register uses a file, which outlasts a change of the data directory.
func (m *machine) register(name string) {
	m.sh("echo 'service: {name: " + name + ", port: 80}' >/etc/berth/service-" + name + ".yaml")
	m.await("berth reload", "")
}

// serves checks that a name which is registered at one host resolves at another.
func (m *machine) serves(name string, to *machine) {
	m.t.Helper()
	m.register(name)
	to.await("berth resolve "+name+".service.consul", `10\.9\.0\.`)
}

// awaitQuiet waits until doctor lists only what is true of every machine: it has no Docker, its /var/lib is in memory,
// and its disk may be full.
func (m *machine) awaitQuiet() {
	m.t.Helper()
	m.await(`berth doctor | grep -E '^(CRITICAL|WARNING)' | grep -vE 'Docker on|outlast a boot|nearly full' || echo quiet`, "^quiet")
}

func TestRecover_AServerWithoutAQuorum(t *testing.T) {
	withAndWithoutCertificates(t, 4, func(hosts []*machine) {
		client, a, b, c := hosts[3], hosts[0], hosts[1], hosts[2]
		join := a.initCluster("")
		b.sh(join + " -server")
		c.sh(join + " -server")
		client.sh(join)
		a.sh("berth kv put old kept")
		b.refuses("berth recover -yes", "dc1 has a leader")

		returns := []func(){b.lose(), c.lose()}
		a.awaitNoLeader()
		client.refuses("berth recover -yes", "a still has the data of dc1")
		a.refuses("berth recover", "(?s)do not respond: b, c.*Lost: .*add -yes")
		out := a.says("berth recover -yes", "These hosts are back: a, d")
		a.says("berth kv get old; berth kv put new written; ls /var/lib/berth/before-recover-*/raft", "(?s)kept.*record")
		a.refuses("berth recover -yes", "has a leader")
		a.serves("web", client)

		for _, back := range returns { // with a quorum of their own
			back()
		}
		a.await("berth doctor || true", "recovered on a")
		b.sh(commandFor(a.t, out, "b"))
		c.sh(commandFor(a.t, out, "c"))
		c.await("berth kv get new", "written")
		a.await("berth operator raft list-peers | grep -c true", "^3")
		a.awaitQuiet()
	})
}

func TestRecover_OneBackupTwice(t *testing.T) {
	withAndWithoutCertificates(t, 5, func(hosts []*machine) {
		client, server, late := hosts[0], hosts[1], hosts[4]
		key := client.sh("cat /etc/berth/key.yaml 2>/dev/null || true")
		if key != "" { // only the first host has got it
			for _, m := range hosts[1:4] {
				m.sh("echo '" + key + "' >/etc/berth/key.yaml")
			}
		}
		join := server.initCluster("")
		client.sh(join)
		server.sh("berth kv put old kept")
		backup := server.saveBackup()
		late.sh(join)
		server.refuses("berth recover -yes "+backup, "has a leader.*snapshot restore")

		for _, next := range hosts[2:4] {
			if key == "" {
				next.refuses("berth recover -yes "+backup, "has a leader")
			}
			server.lose()
			next.says("berth recover -yes "+backup, "(?s)Lost: .*These hosts are back: a, ")
			next.says("berth kv get old; berth kv put old changed", "kept")
			name := strings.TrimSpace(next.sh("berth keygen | tr -dc a-z"))
			next.serves(name, client)
			late.serves("late"+name, next)
			server = next
		}
	})
}

func TestRecover_AClientBecomesTheServer(t *testing.T) {
	t.Parallel()
	for _, withBackup := range []bool{false, true} {
		t.Run(map[bool]string{false: "of a new cluster", true: "from a backup"}[withBackup], func(t *testing.T) {
			t.Parallel()
			hosts := packagedHosts(t, 3)
			client, server, other := hosts[0], hosts[1], hosts[2]
			join := server.initCluster("")
			client.sh(join)
			other.sh(join)
			client.register("web")
			server.sh("berth kv put old kept")
			server.serves("gone", client)
			backup := server.saveBackup()
			server.sh("rm /etc/berth/service-gone.yaml; berth reload")
			client.await("berth resolve gone.service.consul 2>&1 || true", "does not exist")
			server.lose()
			if withBackup {
				client.says("berth recover -yes "+backup, "These hosts are back: a, c")
				client.says("ls /var/lib/berth; berth resolve gone.service.consul 2>&1 || true", "(?s)replica.snapshot.*does not exist")
				client.says("berth kv get old", "kept")
			} else {
				line, _ := client.joinLines("berth recover -yes | tee /run/said")
				client.says("cat /run/said", "(?s)Lost: all keys, ACL tokens.*are for b, c")
				other.await("berth health || true", "berth init -join TOKEN")
				other.sh(line)
				client.await("berth doctor || true", "Host b is missing")
				client.sh("berth remove -yes b")
				client.awaitQuiet()
			}
			other.await("berth resolve web.service.consul", `10\.9\.0\.1`)
			other.serves("api", client)
		})
	}
}

func TestRecover_AnotherDatacenterBecomesThePrimary(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 4)
	client, first, second, third := hosts[0], hosts[1], hosts[2], hosts[3]
	join := first.initCluster("")
	clients, _ := second.joinLines(join + " -datacenter dc2")
	client.sh(clients)
	third.sh(join + " -datacenter dc3")
	first.sh(`berth acl policy create -name ops -rules 'operator = "write"'`)
	second.await("berth acl policy list", "ops")
	second.refuses("berth recover -yes", "has a leader")

	back := first.lose()
	client.refuses("berth recover -yes", "run `berth recover` on c")
	second.says("berth recover -yes", "(?s)dc2 becomes the primary.*back: a, c.*berth remove -datacenter dc1")
	second.sh(`berth acl policy create -name later -rules 'operator = "read"'`)
	third.await("berth acl policy list", "(?s)later.*ops|ops.*later")
	client.await("curl -s --unix-socket /var/lib/berth/cli.sock localhost/v1/agent/self", `"PrimaryDatacenter":"dc2"`)

	back()
	first.await("berth acl status", "dc2")
	first.await("berth acl adopt -replace || true; berth acl policy list", "later")
	second.awaitQuiet()
}

func TestRecover_AFederatedDatacenterFromItsBackup(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 5)
	client, first, second := hosts[0], hosts[1], hosts[2]
	clients, _ := second.joinLines(first.initCluster("") + " -datacenter dc2")
	client.sh(clients)
	for i, lost := range []*machine{second, first} {
		lost.sh("berth kv put old kept")
		backup, next := lost.saveBackup(), hosts[3+i]
		lost.lose()
		next.says("berth recover -yes "+backup+"; berth kv get old", "(?s)works again.*kept")
	}
	hosts[4].serves("web", hosts[4])
	client.await("berth resolve web.service.dc1.consul", `10\.9\.0\.5`)
	client.serves("api", hosts[3])
	hosts[4].sh(`berth acl policy create -name ops -rules 'operator = "write"'`)
	hosts[3].await("berth acl policy list", "ops")
}

func TestRecover_ABackupWithAReplacedAuthority(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 4)
	client, server, removed, next := hosts[0], hosts[1], hosts[2], hosts[3]
	join := server.initCluster("")
	client.sh(join)
	removed.sh(join + " -server")
	server.sh("berth kv put old kept")
	backup := server.saveBackup()
	server.sh("berth remove -yes c")
	next.refuses("berth recover -yes "+backup, "older than the certificate authority: b still runs")

	server.lose()
	out := next.says("berth recover -yes "+backup+"; berth kv get old", `(?s)back: d\..*kept`)
	client.refuses("berth health", "berth init -join TOKEN")
	client.sh(commandFor(t, out, "a"))
	client.serves("web", next)
}

// The former server still leads itself, and knows the recovered one only as a client.
func TestRecover_TheOnlyServerReturns(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 4)
	client, server, next, spare := hosts[0], hosts[1], hosts[2], hosts[3]
	join := server.initCluster("")
	client.sh(join)
	next.sh(join)
	server.sh("berth kv put key old")
	backup := server.saveBackup()
	server.sh("berth keyring -rotate")
	back := server.lose()
	spare.refuses("berth recover "+backup, "The gossip key has changed since")
	out := next.says("berth recover -yes "+backup+"; berth kv put key new", "These hosts are back: a, c")

	back()
	for _, m := range []*machine{server, next} {
		m.await("berth health || true", "recovered on c, and the old data on b")
	}
	server.sh("berth keyring -rotate")
	next.serves("web", client)
	server.sh(commandFor(t, out, "b"))
	server.await("berth kv get key", "new")
	next.await("berth health", "^(warning: Docker.*\n)?healthy")
}

func TestRecover_AReimagedServerFindsItsBackups(t *testing.T) {
	t.Parallel()
	server := packagedHosts(t, 1)[0]
	server.refuses("berth recover -yes", "name a backup")
	server.initCluster("")
	server.sh("berth kv put old kept; touch /run/mark; sleep 1; berth keyring -rotate")
	server.await("find /var/backups/berth -name '*.snap' -newer /run/mark", "snap")
	backup := server.saveBackup()
	server.refuses("systemctl stop berth.service; berth recover "+backup, "its own data may be newer")
	server.sh("rm /etc/berth/zz-init.yaml; " + wipe)
	server.says("berth recover -yes; berth kv get old", "(?s)has the backup /var/backups/berth/.*kept")
}

// twoHostsOfRelease also returns a third one, with this build.
func twoHostsOfRelease(t *testing.T, commit string) (a, b, current *machine) {
	hosts := initHosts(t, 3)
	for i, m := range hosts {
		if i < 2 {
			m.env = append(m.env, "BERTH="+testrelease.Binary(t, commit))
		}
		m.installPackage(string(rune('a' + i)))
	}
	return hosts[0], hosts[1], hosts[2]
}

// A backup of 0.3.0 has neither the cluster's ID nor addresses in its roster.
func TestRecover_ABackupAndAClientOf030(t *testing.T) {
	t.Parallel()
	recoverFromRelease(t, testrelease.Fourth)
}

func TestRecover_ABackupAndAClientOfTheLastRelease(t *testing.T) {
	t.Parallel()
	recoverFromRelease(t, testrelease.Last)
}

func recoverFromRelease(t *testing.T, commit string) {
	client, server, next := twoHostsOfRelease(t, commit)
	client.sh(server.initCluster(""))
	server.sh("berth kv put old kept")
	backup := server.saveBackup()
	server.lose()
	next.says("berth recover -yes "+backup+"; berth kv get old", "(?s)back: a, c.*kept")
	next.serves("web", client)
}

func TestRecover_RefusesAFurtherDatacentersBackupOf030(t *testing.T) {
	t.Parallel()
	first, second, next := twoHostsOfRelease(t, testrelease.Fourth)
	second.sh(first.initCluster("") + " -datacenter dc2")
	next.refuses("berth recover -yes "+second.saveBackup(), "lacks the keys that dc2 shares with dc1")
}

func TestRecover_IsRunAgainAfterAKill(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	hosts := packagedHosts(t, 2)
	client, server := hosts[0], hosts[1]
	client.sh(server.initCluster(""))
	server.sh("berth kv put old kept")
	backup := server.saveBackup()
	server.lose()
	for _, line := range []string{"Restarting", "former files"} {
		client.sh(`mkfifo /run/said; "$BERTH" recover -yes ` + backup + ` >/run/said & grep -qm1 '` + line + `' /run/said || true
			kill -9 $! || true; wait; rm /run/said`)
	}
	client.sh("test -e /var/lib/berth/recovering")
	client.says("berth recover -yes "+backup+"; berth kv get old", "(?s)works again.*kept")
	client.refuses("berth recover -yes "+backup, "has a leader")
	client.refuses("berth recover -yes /etc/passwd", "/etc/passwd is no usable backup")
}
