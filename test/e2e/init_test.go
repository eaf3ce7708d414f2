//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

// initHosts returns machines a, b, ... at 10.9.0.1, 10.9.0.2, ... on one network.
func initHosts(t *testing.T, n int) (hosts []*machine) {
	for i := range n {
		m := newMachine(t, fmt.Sprintf("10.9.0.%d/24", i+1))
		hosts = append(hosts, m)
		if i == 0 {
			m.sh("ip link add hub type bridge; ip link set hub addrgenmode none up; ip link set eth0p master hub")
			continue
		}
		port := fmt.Sprint("port", i)
		m.sh("ip link set eth0p down; ip link set eth0p name " + port + " netns " + hosts[0].enter[3])
		hosts[0].sh("ip link set " + port + " master hub up")
	}
	return hosts
}

// installPackage leaves the machine as the package does: with a lone server that runs. Dozens of such agents share the
// CPUs, and one may stall for longer than a leader's default lease. test/fault and test/hosts keep that default.
func (m *machine) installPackage(name string) {
	bin := m.t.TempDir()
	testutil.NoError(m.t, os.WriteFile(filepath.Join(bin, "systemctl"), []byte(testagent.Systemctl), 0o755))
	m.env = append(m.env, "PATH="+bin+":"+os.Getenv("PATH"))
	conf, err := filepath.Abs("../../packaging/berth.yaml")
	testutil.NoError(m.t, err)
	m.sh(`mkdir -p /run/systemd/system /etc/berth /var/lib/berth; chown 7:7 /var/lib/berth
		cp ` + conf + ` /etc/berth
		echo '{node_name: ` + name + `, autopilot: {server_stabilization_time: 1ms}, performance: {raft_multiplier: 3}}' >/etc/berth/node.yaml
		systemctl restart berth.service`)
	m.t.Cleanup(func() {
		if log, _ := m.try("tail -n 20 /run/berth.log; systemctl stop berth.service"); m.t.Failed() {
			m.t.Logf("the end of the log of %s:\n%s", name, log)
		}
	})
	m.await("berth health", "healthy")
}

func (m *machine) says(script, pattern string) string {
	m.t.Helper()
	out := m.sh(script)
	if !regexp.MustCompile(pattern).MatchString(out) {
		m.t.Fatalf("%s: no %q in\n%s", script, pattern, out)
	}
	return out
}

// refuses runs a script that must fail without showing a join token.
func (m *machine) refuses(script, pattern string) {
	m.t.Helper()
	out, err := m.try(script)
	if err == nil || !regexp.MustCompile(pattern).MatchString(out) || anyJoinToken.MatchString(out) {
		m.t.Fatalf("%s: want a failure with %q, got %v:\n%s", script, pattern, err, out)
	}
}

var anyJoinToken = regexp.MustCompile(`berthjoin_[\w-]+`)

// initCluster returns the line for other hosts, to which -server may be appended.
func (m *machine) initCluster(flags string) string {
	m.t.Helper()
	_, all := m.joinLines("berth init " + flags)
	return all
}

// joinLines runs a command that founds a datacenter. Without host certificates both lines are the same.
func (m *machine) joinLines(command string) (clients, all string) {
	m.t.Helper()
	lines := regexp.MustCompile(`(?m)^ *berth init -join \S+`).FindAllString(m.sh(command), -1)
	if len(lines) == 0 {
		m.t.Fatalf("%s prints no line to paste", command)
	}
	return lines[0], lines[len(lines)-1]
}

// giveKey makes `berth init` start a cluster without host certificates.
func (m *machine) giveKey() {
	m.sh(`mkdir -p /etc/berth; echo "encrypt: $(berth keygen)" >/etc/berth/key.yaml`)
}

// installed is what a dry run, a second run and a failed run must leave as it is.
func (m *machine) installed() string {
	m.t.Helper()
	m.await("berth health", "healthy")
	return m.sh(`cat /etc/berth/* /var/lib/berth/node-id; ls -A /etc/berth
		berth info | grep -e cluster_id -e encrypted`)
}

func (m *machine) unchanged(before string) {
	m.t.Helper()
	if after := m.installed(); after != before {
		m.t.Fatalf("the host has changed from\n%s\nto\n%s", before, after)
	}
}

func TestInit_ThreeHosts(t *testing.T) {
	t.Parallel()
	hosts := initHosts(t, 3)
	a, b, c := hosts[0], hosts[1], hosts[2]
	for i, m := range hosts {
		m.installPackage(string(rune('a' + i)))
	}
	snapshot := filepath.Join(t.TempDir(), "before.snap")
	a.sh("berth kv put old kept; berth snapshot save " + snapshot)
	before := a.installed()
	a.says("berth init -dry-run", "give this host a certificate")
	a.unchanged(before)
	join := a.initCluster("")
	a.says("berth kv get old; stat -c %a:%u:%g /etc/berth/zz-init.yaml", "^kept\n640:0:7\n$")
	a.refuses("berth kv get -http-addr 127.0.0.1:8500 old", "403")
	a.refuses("berth acl bootstrap -http-addr 127.0.0.1:8500", "no longer allowed")
	before = a.installed() + a.sh("cat /run/berth.pid")
	if again := a.initCluster(""); again != join || a.installed()+a.sh("cat /run/berth.pid") != before {
		t.Fatal("the second run has changed something")
	}

	// A second address must not confuse it, and a rotation that has begun must reach the new host.
	c.link("eth1", "10.8.0.3/24")
	a.sh("berth services register -name web -port 80; berth keygen >/run/key; berth keyring -install $(cat /run/key)")
	c.says("echo '"+join+"' | berth init -join -", "berth host install")
	c.says("berth resolve web.service.consul; berth members", `(?s)10\.9\.0\.1.*c +10\.9\.0\.3:8301 +alive +client`)
	c.refuses("berth kv put x y", "lacks permission")
	c.refuses("berth join-token create", `run it on a server, or give a token\)\s*$`)
	c.refuses("berth init", "is a client")
	a.sh("berth keyring -use $(cat /run/key)")

	b.says("BERTH_JOIN_TOKEN="+anyJoinToken.FindString(join)+" berth init -join -server", "is a server")
	b.says("berth operator raft list-peers", `b .* follower +true`)
	b.sh("berth join-token revoke " + anyJoinToken.FindString(join))
	c.says(join, "nothing to change")

	// That snapshot has no token at all.
	b.sh("berth snapshot restore " + snapshot)
	a.await("berth kv put after restore", "Success")
	b.await("berth kv get after", "restore")
	c.await("berth catalog services", "web")
	a.refuses("berth acl bootstrap -http-addr 127.0.0.1:8500", "no longer allowed")
	for _, m := range hosts {
		if log := m.sh("cat /run/berth.log"); anyJoinToken.MatchString(log) ||
			strings.Contains(log, "gossip peer refused") || strings.Contains(log, "msg type") {
			t.Errorf("a token, or the port check, is in the log:\n%s", log)
		}
	}

	b.sh("berth leave")
	b.await("systemctl show --value --property ActiveState berth.service", "inactive")
	b.says("berth init -join "+a.sh("berth join-token create -quiet"), "b is a client")
}

// `berth init` and a restore, the recovery of 0.3.0, for a cluster without host certificates.
func TestInit_AllServersAreLost(t *testing.T) {
	t.Parallel()
	t.Run("init first", func(t *testing.T) { replaceAllServers(t, false) })
	t.Run("the clients return first", func(t *testing.T) { replaceAllServers(t, true) })
}

func replaceAllServers(t *testing.T, clientsFirst bool) {
	t.Parallel()
	hosts := initHosts(t, 2)
	server, client := hosts[0], hosts[1]
	server.installPackage("a")
	client.installPackage("b")
	server.giveKey()
	client.sh(server.initCluster(""))
	snapshot := filepath.Join(t.TempDir(), "last.snap")
	server.sh("berth kv put old kept; berth snapshot save " + snapshot)

	server.sh("systemctl stop berth.service; rm -r /var/lib/berth/* /etc/berth/[kz]*.yaml; systemctl restart berth.service")
	server.await("berth health", "healthy")
	lines := client.sh("grep -E '^(encrypt|acl|datacenter|primary_datacenter|domain):' /etc/berth/zz-init.yaml")
	server.sh("cat >/etc/berth/old.yaml <<'END'\n" + lines + "\nEND")
	if clientsFirst {
		server.sh("systemctl restart berth.service")
		client.sh("systemctl restart berth.service") // instead of waiting for gossip's next attempt
		server.await("berth members", `b .* alive`)
	}
	server.initCluster("")
	server.sh("berth snapshot restore " + snapshot)
	server.await("berth kv get old", "kept")
	client.sh("systemctl restart berth.service")
	client.await("berth health", "healthy")
	server.sh("berth services register -name web -port 80")
	client.await("berth resolve web.service.consul", "10.9.0.1")
	server.refuses("berth kv get -http-addr 127.0.0.1:8500 old", "403")
}

func TestInit_FailuresChangeNothing(t *testing.T) {
	t.Parallel()
	hosts := initHosts(t, 2)
	a, b := hosts[0], hosts[1]
	a.installPackage("a")
	b.installPackage("b")
	a.link("eth1", "10.8.0.1/24")
	join := a.initCluster("-advertise eth0")
	token := anyJoinToken.FindString(join)
	before := b.installed()

	b.refuses(join[:len(join)-9], "truncated")
	b.refuses("berth init "+token, "-join TOKEN")
	b.refuses("berth init -yes="+token, "invalid")
	b.refuses("berth init -join ''", "needs a token")
	b.refuses(join+" -advertise 127.0.0.1", "cannot reach")
	revoked := strings.TrimSpace(a.sh("berth join-token create -quiet -description gone"))
	a.says("berth join-token list", "gone")
	a.sh("berth join-token revoke " + revoked)
	b.refuses("berth init -join "+revoked, "revoked")

	a.sh("ip rule add pref 1 ipproto 17 dport 8301 blackhole")
	b.sh("ip rule add pref 1 ipproto 6 dport 8301 blackhole")
	b.refuses(join, `(?s)this host cannot reach 8301/tcp of a .*a \(10.9.0.1\) cannot reach 8301/udp`)
	a.sh("ip rule del pref 1")
	b.sh("ip rule del pref 1")

	b.sh("berth kv put only here")
	b.refuses(join, "has keys that would be lost")
	b.sh("systemctl stop berth.service")
	b.refuses(join, "has keys that would be lost")
	b.sh("systemctl restart berth.service")
	b.await("berth kv delete only", "Success")

	b.sh("echo 'server: true' >/etc/berth/zzz.yaml")
	b.refuses(join, `zzz.yaml is read after`)
	b.says("mv /etc/berth/zzz.yaml /etc/berth/role.yaml; "+join+" -dry-run", "role.yaml sets server to true.*-server")
	b.sh("rm /etc/berth/role.yaml; echo root_cli >/run/refuse")
	b.refuses(join, "(?s)the job failed.*All changes were undone")
	b.unchanged(before)
	b.refuses("berth init", "All changes were undone")
	b.sh("rm /run/refuse")
	b.says(join+" -dry-run -server", "both directions")
	b.unchanged(before)

	// A cluster that was started by mistake holds nothing, and gives way.
	other := b.initCluster("")
	if out := b.sh(join); strings.Contains(out, "sets server") {
		t.Errorf("a warning about the package's own configuration:\n%s", out)
	}
	a.refuses(other, "only server of other agents")
	b.refuses(other, "member of another cluster")
	b.sh("berth leave")
	a.await("berth members", `b .* left`)

	// Without that client, what counts is the keys.
	a.await("berth catalog nodes | wc -l", `^2\n`)
	a.sh("berth kv put only here; systemctl stop berth.service")
	a.refuses(other, "has keys that would be lost")
}

func TestInit_WithoutSystemd(t *testing.T) {
	t.Parallel()
	hosts := initHosts(t, 2)
	a, b := hosts[0], hosts[1]
	a.says("berth init", "berth agent -config-dir /etc/berth")
	a.says("cat /etc/berth/00-defaults.yaml", "explicit: true")
	a.start(berthBin(t), "agent", "-config-dir", "/etc/berth", "-node", "a")
	a.await("berth kv put works now", "Success")
	token := anyJoinToken.FindString(a.initCluster(""))

	// An agent enrols itself as in a container, and needs the token only once.
	agent := []string{"env", "BERTH_JOIN_TOKEN=" + token, berthBin(t), "agent", "-node", "b", "-data-dir", b.data}
	b.env = append(b.env, "BERTH_DATA_DIR="+b.data)
	p := b.start(agent...)
	b.await("berth members", `a +10\.9\.0\.1:8301 +alive`)
	b.says("cat "+b.data+"/init/00-defaults.yaml", "explicit: true")
	a.sh("berth join-token revoke " + token + "; berth services register -name web -port 80")
	p.stop()
	second := b.start(agent...)
	b.await("berth resolve web.service.consul", `10\.9\.0\.1`)
	second.stop()
	third := b.start(agent[2:]...)
	b.await("berth members", `a +10\.9\.0\.1:8301 +alive`)

	// To become a server it needs a valid token again, which need not be the first that it gets.
	third.stop()
	agent[1] = "BERTH_JOIN_TOKEN=" + a.sh("berth join-token create -quiet -client; berth join-token create -quiet")
	b.start(append(agent, "-server")...)
	a.await("berth operator raft list-peers", "b .*10.9.0.2")
	if log := p.Log.String(); anyJoinToken.MatchString(log) || strings.Contains(log, "JOIN_TOKEN") {
		t.Errorf("the log is about the token:\n%s", log)
	}
}
