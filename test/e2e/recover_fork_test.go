//go:build e2e

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// cut keeps a host from all others, and leaves it its address.
func (m *machine) cut() (mend func()) {
	m.sh("ip route add blackhole 10.9.0.0/25")
	return func() { m.sh("ip route del blackhole 10.9.0.0/25") }
}

// awaitNoLeader waits until a server has noticed the loss of its quorum. Until then it refuses to recover.
func (m *machine) awaitNoLeader() {
	m.t.Helper()
	m.await("berth health || true", "No cluster leader")
}

// reportsFork waits until the fork is doctor's first problem, and no remedy would discard the other side.
func (m *machine) reportsFork(details string) {
	m.t.Helper()
	m.await(`berth doctor >/run/doctor || true; ! grep -E 'berth remove|directory raft' /run/doctor && cat /run/doctor`,
		`(?s)^CRITICAL in dc1: Cluster conflict.*parted at 2.*`+details)
}

func (m *machine) serverLine() string {
	return "berth init -join " + strings.TrimSpace(m.sh("berth join-token create -quiet")) + " -server"
}

// importsFrom runs the import that a command has printed.
func (m *machine) importsFrom(out string) {
	m.t.Helper()
	line := regexp.MustCompile(`berth kv import @\S+`).FindString(out)
	if line == "" {
		m.t.Fatalf("no import in:\n%s", out)
	}
	m.sh(line)
}

func atTerminal(command, answer string) string {
	return "printf '" + answer + `\nn\n' | script -qec '` + strings.Replace(command, "berth", `"$BERTH"`, 1) + "' /dev/null"
}

func TestRecover_AMistakeIsUndone(t *testing.T) {
	withAndWithoutCertificates(t, 4, func(hosts []*machine) {
		client, a, b, c := hosts[3], hosts[0], hosts[1], hosts[2]
		join := a.initCluster("")
		b.sh(join + " -server")
		c.sh(join + " -server")
		client.sh(join)
		a.sh("berth kv put shared before")
		b.await("berth kv get -stale shared", "before")
		mend := b.cut()
		b.awaitNoLeader()
		b.sh("berth recover -yes; berth kv put b/1 one; berth kv put b/2 two")
		a.await("berth kv put shared after", "Success")
		mend()
		for _, m := range hosts {
			m.reportsFork("1 key on a, c; 2 keys on b")
		}
		a.refuses("berth remove b", "second cluster.*since: 2 keys")
		b.refuses(join+" -server", "valid in both")
		line := a.serverLine()
		b.refuses(atTerminal(line, "n"), "(?s)lacks: 2 keys.*Nothing was changed")
		b.importsFrom(b.sh(line))
		c.says("berth kv get -recurse", "b/1:one\nb/2:two\nshared:after")
		a.serves("web", client)
		a.awaitQuiet()
	})
}

func TestRecover_BothOfTwoServers(t *testing.T) {
	t.Parallel()
	hosts, _ := initServers(t, 2, func(*machine) {})
	a, b := hosts[0], hosts[1]
	mend := b.cut()
	a.awaitNoLeader()
	out := a.sh("berth recover -yes")
	b.sh("berth recover -yes; berth kv put only b")
	mend()
	a.reportsFork("nothing on a; 1 key on b")
	b.sh("systemctl stop berth.service")
	b.importsFrom(b.says(commandFor(t, out, "b"), "lacks: 1 key"))
	a.says("berth kv get only", "b")
}

func TestRecover_OnlyClientsAndTheServerReturns(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	hosts := packagedHosts(t, 4)
	a, server, c, d := hosts[0], hosts[1], hosts[2], hosts[3]
	join := server.initCluster("")
	for _, m := range []*machine{a, c, d} {
		m.sh(join)
	}
	server.sh("berth kv put old kept")
	back := server.lose()
	a.sh("berth recover -yes; berth kv put a 1")
	a.await("berth doctor | grep -c 'Host [bcd] is missing' || true", "^3")
	c.sh("systemctl stop berth.service; berth recover -yes; berth kv put c 1")
	a.await("berth health || true", "recovered on a and separately on c")
	back()
	for _, m := range hosts[:3] {
		m.reportsFork("1 key on a; 1 key on b; 1 key on c")
	}
	line := a.serverLine()
	server.importsFrom(server.sh(line))
	c.importsFrom(c.sh(line))
	d.sh(strings.TrimSuffix(line, " -server"))
	a.says("berth kv get -recurse", "a:1\nc:1\nold:kept")
	a.awaitQuiet()
}

func TestRecover_ARemovedHostWithAnOldBackup(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 2)
	real, removed := hosts[0], hosts[1]
	join := real.initCluster("")
	removed.sh(join)
	backup := real.saveBackup()
	real.sh("berth remove -yes b; berth kv put newer real")
	mend := removed.cut()
	out := removed.sh("berth recover -yes " + backup + "; berth kv put copy 1")
	mend()
	for _, m := range hosts {
		m.reportsFork("1 key on a; 1 key on b")
	}
	real.sh("berth health") // a removed host cannot fail that
	real.refuses(atTerminal(commandFor(t, out, "a"), "n"), "(?s)lacks: 1 key.*Nothing was changed")
	removed.importsFrom(removed.sh(join + " -server"))
	removed.says("berth kv get newer; berth kv get copy", "real\n1")
}

func TestRecover_AnotherClustersBackupNeedsAFlag(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 3)
	last, lost, staging := hosts[0], hosts[1], hosts[2]
	lost.sh(last.initCluster("") + " -server")
	last.sh("berth kv put production kept")
	staging.initCluster("")
	backup := staging.saveBackup()
	last.refuses(atTerminal("stty cols 200; berth snapshot restore "+backup, "n"), "(?s)another cluster.*Nothing was changed")
	staging.lose()
	lost.lose()
	last.awaitNoLeader()
	last.refuses("berth recover -yes "+backup, "backup of another cluster.*-replace")
	last.refuses("systemctl stop berth.service; berth recover -yes "+backup, "backup of another cluster.*-replace")
	last.importsFrom(last.says("berth recover -yes -replace "+backup, "(?s)of another cluster.*lacks: 1 key"))
	last.says("berth kv get production", "kept")
}

func TestRecover_TheAgentNamesAnInterruptedOne(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 2)
	client, server := hosts[0], hosts[1]
	client.sh(server.initCluster(""))
	server.lose()
	client.sh(killedAtRestart("true", "berth recover -yes") + "; systemctl restart berth.service || true")
	client.await("cat /run/berth.log", "`berth recover` was interrupted on this host: run it again")
	client.says("berth recover -yes; berth kv put new written", "(?s)are for b.*Success")
}

// killedAtRestart runs a command until it calls `systemctl restart`. In place of that it runs last, and kills the command.
func killedAtRestart(last, command string) string {
	return `mkdir /run/bin; printf '#!/bin/sh\nreal=%s\n[ "$1" = restart ] || exec $real "$@"\n%s\nkill -9 $PPID\n' \
		"$(command -v systemctl)" '` + last + `' >/run/bin/systemctl
		chmod +x /run/bin/systemctl; (PATH=/run/bin:$PATH; ` + command + `) || true`
}

func TestRecover_TheNextRunFinishesAnExport(t *testing.T) {
	t.Parallel()
	server := packagedHosts(t, 1)[0]
	server.initCluster("")
	command := "berth recover -yes " + server.saveBackup()
	server.sh("berth kv put later kept; systemctl stop berth.service; " + killedAtRestart(`sleep 1; $real "$@"`, command))
	server.importsFrom(server.says(command, "interrupted here has succeeded"))
	server.says("berth kv get later", "kept")
}

func TestRecover_TheFirstServerReturnsAfterTwoBackups(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 3)
	a, b, c := hosts[0], hosts[1], hosts[2]
	a.initCluster("")
	backup := a.saveBackup()
	a.sh("berth kv put both a")
	back := a.lose()
	b.sh("berth recover -yes " + backup + "; berth kv put both b; berth kv put only b")
	backup = b.saveBackup()
	b.lose()
	c.sh("berth recover -yes " + backup)
	back()
	a.await("berth health || true", "1 key on a; 2 keys on c")
	c.importsFrom(c.says(a.serverLine(), "(?s)lacks: 2 keys.*disputed-keys.json"))
	a.says("berth kv get -recurse", "both:a\nonly:b")
}

func TestRecover_AKillBeforeTheChangeIsNoSuccess(t *testing.T) {
	t.Parallel()
	hosts := packagedHosts(t, 2)
	server, other := hosts[0], hosts[1]
	other.initCluster("")
	command := "berth recover -yes " + other.saveBackup()
	back := other.lose()
	server.initCluster("")
	server.sh(killedAtRestart("true", command))
	back()
	other.await("berth kv put leads again", "Success")
	server.refuses(command, "has a leader")
}
