//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

const port53Sockets = "ss -Hlntup sport = :53"

// staysOff53 checks that an agent with -client 0.0.0.0 has no socket on port 53. A new address,
// the nth, first makes it go through all that it wants to bind.
func (m *machine) staysOff53(n int) {
	m.t.Helper()
	m.sh(fmt.Sprintf("ip addr add 127.1.0.%d/32 dev lo", n))
	m.answersAt(fmt.Sprintf("127.1.0.%d:8600", n))
	testutil.Equal(m.t, m.sh(port53Sockets), "")
}

func TestPort53_StaysWithDnsmasq(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	for name, flags := range map[string][]string{"wildcard": nil, "each interface": {"-z"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, "10.77.0.1/24")
			dnsmasq := m.dnsmasq("127.0.0.1:53", flags...)
			agent := m.startServer("-client", "0.0.0.0")
			dnsmasq.stop()
			m.link("docker0", "172.17.0.1/16")
			m.sh("berth reload")
			m.staysOff53(1)
			m.awaitLog(agent, "left to dnsmasq")
			m.await("berth health", "warning: .*left to dnsmasq.*host install")
			m.await("berth host doctor || true", "left to dnsmasq")
			m.await("berth doctor || true", "(?s)lacks port 53.*left to dnsmasq.*dns: 8600")

			agent.kill() // a reboot, with a new lease
			m.sh("ip addr flush dev eth0; ip addr add 10.77.0.2/24 dev eth0")
			agent.start()
			m.staysOff53(2)
			m.dnsmasq("172.17.0.1:53", flags...).stop()

			m.sh("rm " + m.data + "/port-53-holders")
			m.answersAt("127.0.0.1:53", "172.17.0.1:53", "10.77.0.2:53")
			m.await("berth health 2>&1 | grep -e 'port 53' -e healthy", "^healthy")
		})
	}
}

func TestPort53_Handover(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	m := newMachine(t, "10.77.0.1/24")
	dnsmasq := m.dnsmasq("127.0.0.1:53")
	agent := m.startServer("-client", "0.0.0.0")
	dnsmasq.stop()
	m.staysOff53(1)

	if out, _ := m.try("echo n | berth host install"); !strings.Contains(out, "did not agree") {
		t.Fatal(out)
	}
	m.await(port53Sockets, "^$")

	m.sh("berth host install --yes")
	agent.stop()
	agent.start()
	m.answersAt("127.0.0.1:53", "10.77.0.1:53")
	m.sh("berth host uninstall")
	m.await(port53Sockets, "^$")

	agent.stop()
	m.startServer("-dns-port", "53")
	m.answersAt("127.0.0.1:53")
}

func TestPort53_SelfListsWhereItListens(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	m := newMachine(t, "10.77.0.1/24")
	m.startServer()
	const addrs = `curl -s localhost:8500/v1/agent/self | grep -oP '"DNSAddrs":.*?"]' | grep -o 'tcp://[^"]*' | xargs`
	m.await(addrs, `^tcp://127.0.0.1:8600( tcp://(127.0.0.1|\[::1\]|10.77.0.1):53)+\s*$`)
	m.link("docker0", "172.17.0.1/16")
	m.await(addrs, `tcp://172.17.0.1:53`)
}

func TestPort53_WithoutPermission(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	m := newMachine(t, "10.77.0.1/24")
	drop := []string{"setpriv", "--bounding-set=-net_bind_service", "--inh-caps=-net_bind_service"}
	m.awaitLog(m.start(append(drop, m.server(berthBin(t))...)...), "may not bind port 53")
	for _, command := range []string{"berth health", "berth doctor || true", "berth host doctor || true"} {
		m.await(command, "may not bind port 53.*CAP_NET_BIND_SERVICE")
	}
}

func TestDNS_BesideAnEngine(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	m := newMachine(t, "10.77.0.1/24")
	e := dockertest.StartIn(t, m.netns)
	m.env = append(m.env, "DOCKER_HOST="+e.Host())
	fresh := func(t *testing.T) *machine {
		sub := *m
		sub.t, sub.data = t, t.TempDir()
		return &sub
	}
	t.Run("a container keeps port 53", func(t *testing.T) {
		m := fresh(t)
		id := e.Docker("run", "-d", "-p", "53:53/udp", "-p", "53:53", dockertest.Image)
		defer e.Docker("rm", "-f", id)
		m.startServer("-client", "0.0.0.0")
		e.Docker("stop", id)
		m.await(port53Sockets+" | grep docker || true", "^$")
		m.staysOff53(1)
		e.Docker("start", id)
		m.await("berth health", "left to a container")
	})
	for i, bridge := range []string{"br-later", "custom0"} {
		t.Run("later network on "+bridge, func(t *testing.T) {
			m := fresh(t)
			m.dnsmasq("127.0.0.1:5353", "-p", "5353")
			m.startServer("-client", "0.0.0.0", "-recursor", "127.0.0.1:5353")
			e.Docker("network", "create", "--subnet", fmt.Sprintf("100.64.%d.0/24", 5+i),
				"-o", "com.docker.network.bridge.name="+bridge, bridge)
			id := e.Docker("run", "-d", "--network", bridge, dockertest.Image)
			inside := "nsenter -n -t " + e.Docker("inspect", "-f", "{{.State.Pid}}", id)
			docker0, _, _ := strings.Cut(strings.Fields(m.sh("ip -4 -br addr show docker0"))[2], "/")
			for _, server := range []string{docker0 + ":53", fmt.Sprintf("100.64.%d.1:8600", 5+i)} {
				m.await(inside+` "$BERTH" resolve -dns-addr `+server+" www.corp.example", `192\.0\.2\.1`)
			}
		})
	}
}
