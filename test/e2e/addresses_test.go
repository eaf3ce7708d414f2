//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

func TestAddress_SurvivesANewInterface(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	for _, writer := range append([]string{"current"}, testrelease.All...) {
		t.Run(writer, func(t *testing.T) {
			t.Parallel()
			program := berthBin(t)
			if writer != "current" {
				program = testrelease.Binary(t, writer)
			}
			m := newMachine(t, "10.77.0.1/24")
			first := m.start(m.server(program)...)
			m.await("berth kv put k kept", "")
			first.stop()
			m.link("wg0", "10.8.0.1/24")
			m.startServer()
			m.await("berth reload; berth members; berth kv get k", `(?s)10\.77\.0\.1:8301.*kept`)
		})
	}
}

func TestAddress_NewLeaseUnderARunningAgent(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	m := newMachine(t, "10.77.0.1/24")
	m.env = append(m.env, "GOMAXPROCS=")
	dnsmasq := m.dnsmasq("127.0.0.1:53")
	m.startServer("-client", "0.0.0.0")
	dnsmasq.stop()
	const maxProcs = "berth info | grep max_procs"
	before := m.sh(maxProcs)
	m.link("wg0", "10.8.0.1/24")
	m.sh("ip addr flush dev eth0; ip addr add 10.77.0.2/24 dev eth0")
	m.await("berth members", `10\.77\.0\.2:8301`)
	testutil.Equal(t, m.sh(maxProcs), before)
	m.staysOff53(1)
}

func TestAddress_IPv6OnlyHosts(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	m, other := newMachine(t, "fe80::1/64"), newMachine(t, "fe80::2/64")
	m.link("docker0", "172.17.0.1/16")
	m.sh(`echo 2 >/proc/sys/net/ipv6/conf/eth0/use_tempaddr
		ip addr add fd77::1/64 dev eth0 nodad mngtmpaddr
		ip addr add fd66::1/64 dev eth0 preferred_lft 0
		ip link set eth0p down; ip link set eth0p name lan netns ` + other.enter[3])
	other.sh("ip link set lan up; ip addr add fd77::2/64 dev lan nodad")
	m.await("ip addr show eth0", "temporary")
	m.startServer()
	other.start(berthBin(t), "agent", "-node", "two", "-data-dir", other.data, "-retry-join", "fd77::1")
	other.await("berth kv put k v; berth resolve consul.service.consul AAAA", `fd77::1\b`)
	other.await("berth resolve -dns-addr '[fd77::1]:53' two.node.consul AAAA", `fd77::2\b`)
}

func TestAddress_ClientWildcards(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	for _, client := range []string{"0.0.0.0", "::", "0.0.0.0 ::"} {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, "10.77.0.1/24")
			m.link("eth1", "10.77.0.1/32")
			// Without a carrier an address stays tentative.
			m.sh("ip link add eth2 up type veth peer name cable; ip addr add fd77::1/64 dev eth2")
			m.await("ip addr show eth2", "tentative")
			m.startServer("-client", client, "-advertise", "10.77.0.1")
			m.answersAt("127.0.0.1:8600", "10.77.0.1:8600")
			if strings.Contains(client, "::") {
				m.sh("ip link set cable up")
				m.answersAt("[::1]:8600", "[fd77::1]:8600")
			}
		})
	}
}
