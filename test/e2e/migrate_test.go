//go:build e2e

package e2e

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// The two clusters of a move. The old one is Consul if BERTH_TEST_CONSUL names its binary, else berth.
const (
	oldServer = "10.0.0.10"
	newServer = "10.0.0.20"

	oldCluster = `encrypt = "b2xkLWNsdXN0ZXIta2V5IQ==", retry_join = ["` + oldServer + `"]`
	newCluster = `encrypt = "bmV3LWNsdXN0ZXIta2V5IQ==", retry_join = ["` + newServer + `"]`

	// A check needs a second for its first result, as a real one does at least.
	hostConfig = `node_name = %[1]q
		server = %[2]t
		bind_addr = %[3]q
		client_addr = "0.0.0.0"
		ports { dns = 53 }
		disable_update_check = true
		enable_local_script_checks = true
		performance { raft_multiplier = 3, leave_drain_time = "100ms" }
		autopilot { server_stabilization_time = "1s" }
	`
	hostServices = `services = [
		{ name = "web", port = 80, check { args = ["sleep", "1"], interval = "2s" } },
		{ name = "only-%s", port = 81, check { args = ["sleep", "1"], interval = "2s" } },
	]`

	// lookupLoop prints how many addresses glibc finds: three of web, and one of each other name.
	lookupLoop = `while :; do
		getent ahostsv4 web.service.consul only-h1.service.consul only-h2.service.consul \
			only-h3.service.consul | grep -c STREAM
		sleep 0.02
	done`
	namesPerLookup, allAddresses = 4, "6"
)

// movingHost runs an agent of one of the two clusters, with the same files.
type movingHost struct {
	*machine
	name, config string
	agent        *process
}

type move struct {
	t        *testing.T
	consul   string // the program of the old cluster
	old, new *movingHost
	hosts    []*movingHost

	restore, mirror string // the commands of docs/reference/migration-consul.md
}

func (m *move) readPage() {
	page, err := os.ReadFile("../../docs/reference/migration-consul.md")
	testutil.NoError(m.t, err)
	blocks := regexp.MustCompile("(?s)```sh move\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	testutil.Equal(m.t, len(blocks), 2)
	m.restore = `consul() { "$CONSUL" "$@"; }; cd /run; ` + blocks[0][1]
	m.mirror = blocks[1][1]
}

func newMove(t *testing.T) *move {
	m := &move{t: t, consul: cmp.Or(os.Getenv("BERTH_TEST_CONSUL"), berthBin(t))}
	m.readPage()
	m.new = m.newHost("new", newServer, true, "")
	m.old = m.newHost("old", oldServer, true, "")
	for i, name := range []string{"h1", "h2", "h3"} {
		server := i == 0
		m.hosts = append(m.hosts, m.newHost(name, fmt.Sprint("10.0.0.", i+1), server, fmt.Sprintf(hostServices, name)))
	}
	m.new.sh("ip link add lan type bridge; ip link set lan up")
	for _, h := range append(m.hosts, m.old, m.new) {
		script := fmt.Sprintf("ip -n %s link set eth0p down name %s netns %s; ip -n %[3]s link set %[2]s master lan up",
			h.netns, "to-"+h.name, m.new.netns)
		if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
	}
	return m
}

func (m *move) newHost(name, ip string, server bool, services string) *movingHost {
	h := &movingHost{machine: newMachine(m.t, ip+"/24"), name: name, config: filepath.Join(m.t.TempDir(), "host.hcl")}
	h.env = append(h.env, "CONSUL="+m.consul, "CHECKPOINT_DISABLE=1")
	text := fmt.Sprintf(hostConfig, name, server, ip) + services
	testutil.NoError(m.t, os.WriteFile(h.config, []byte(text), 0o600))
	h.resolveAt("127.0.0.1")
	return h
}

// resolveAt replaces resolv.conf in one step.
func (h *movingHost) resolveAt(server string) {
	h.sh("echo nameserver " + server + " >/etc/resolv.new; mv /etc/resolv.new /etc/resolv.conf")
}

func (m *move) startOld(h *movingHost, args ...string) {
	dir := h.data
	if m.consul == berthBin(m.t) { // it would take the new cluster's files for its own
		dir = filepath.Join(dir, "..", "old-"+h.name)
	}
	h.startAgent(m.consul, dir, oldCluster, args)
}

func (m *move) startNew(h *movingHost, args ...string) {
	h.startAgent(berthBin(m.t), h.data, newCluster, args)
}

func (h *movingHost) startAgent(program, dir, cluster string, args []string) {
	h.agent = h.start(append([]string{program, "agent", "-config-file", h.config, "-data-dir", dir, "-hcl", cluster}, args...)...)
}

func (h *movingHost) awaitAllNames() {
	h.t.Helper()
	h.await(`for name in web only-h1 only-h2 only-h3; do
		berth resolve -dns-addr 127.0.0.1:53 $name.service.consul; done | wc -l`, `^6\n`)
}

// swap is the step "Move each host" of docs/reference/migration-consul.md, in either direction.
func (m *move) swap(h *movingHost, to string) {
	m.t.Helper()
	leaving, start := `"$CONSUL"`, m.startNew
	if to == "Consul" {
		leaving, start = "berth", m.startOld
	}
	h.resolveAt(newServer)
	m.new.sh("berth migrate hold " + h.name)
	h.sh(leaving + " leave")
	select {
	case <-h.agent.Done:
	case <-time.After(soon):
		m.t.Fatalf("the agent of %s has left, but goes on running", h.name)
	}
	start(h)
	m.new.await("berth migrate status "+oldServer+" | grep -v held", `(?m)^`+h.name+` +`+to+` +2 +2\b`)
	h.awaitAllNames()
	h.resolveAt("127.0.0.1")
}

func (m *move) startMirror() *process {
	p := m.new.start(append([]string{berthBin(m.t)}, strings.Fields(m.mirror)[1:]...)...)
	m.new.awaitLog(p, "Left in Consul")
	return p
}

func TestMigrate_ThreeHostsMoveAndReturnWithoutAFailedLookup(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	m := newMove(t)
	m.startOld(m.old, "-bootstrap")
	m.startNew(m.new, "-bootstrap")
	m.old.await(`"$CONSUL" kv put shop/colour blue`, "Success")
	for _, h := range m.hosts {
		m.startOld(h)
	}
	m.old.awaitAllNames()
	m.new.await("berth health", "healthy")
	m.new.sh(m.restore)
	mirror := m.startMirror()
	m.new.awaitAllNames()
	var clients []*process
	for _, h := range m.hosts {
		h.awaitAllNames()
		clients = append(clients, h.start("sh", "-c", lookupLoop))
	}

	m.swap(m.hosts[0], "berth")
	m.swap(m.hosts[1], "berth")
	mirror.kill()
	mirror = m.startMirror()
	m.swap(m.hosts[2], "berth")
	m.new.await("berth migrate status "+oldServer, `Nodes in berth: 4\. Left in Consul: 1 \(old\)`)

	// With the former members pruned, Consul's clients find the hosts under their own names again.
	m.old.sh(`"$CONSUL" force-leave -prune h3`)
	m.old.await(`"$CONSUL" catalog nodes -service only-h3 | cut -d " " -f 1`, `^Node\nh3\n$`)

	m.hosts[2].await("berth kv get shop/colour", "^blue\n")
	m.old.sh(`"$CONSUL" kv put shop/colour green`)
	m.moveKeys()
	m.hosts[2].await("berth kv get shop/colour", "^green\n")

	for _, h := range m.hosts {
		m.swap(h, "Consul")
	}
	mirror.kill()
	m.new.sh("berth migrate cleanup " + oldServer)
	m.old.await(`"$CONSUL" catalog nodes | cut -d " " -f 1 | xargs`, `^Node h1 h2 h3 old\n$`)

	for i, client := range clients {
		client.kill()
		results := strings.Fields(client.Log.String())
		failed := len(results) - strings.Count(client.Log.String(), allAddresses+"\n")
		t.Logf("%s: %d lookups, %d rounds incomplete", m.hosts[i].name, len(results)*namesPerLookup, failed)
		if failed > 0 || len(results) == 0 {
			t.Errorf("%s: %d of %d rounds of lookups were incomplete", m.hosts[i].name, failed, len(results))
		}
	}
}

// moveKeys uses a snapshot only with Consul: the restore of berth's own replaces the live catalog too.
func (m *move) moveKeys() {
	script := m.restore
	if m.consul == berthBin(m.t) {
		script = "berth kv export -http-addr " + oldServer + ":8500 | berth kv import -"
	}
	m.new.sh(script)
}
