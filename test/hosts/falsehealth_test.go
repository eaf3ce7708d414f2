//go:build hosts

package hosts

import (
	"fmt"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// hasStatus is the script that succeeds if the instance of each service has that status.
func hasStatus(status string, services ...string) (script string) {
	for _, name := range services {
		script += fmt.Sprintf("berth instances %s | grep -w %s\n", name, status)
	}
	return script
}

// TestFalseHealth_LostAddress moves a host that runs the README's first example to another address.
func TestFalseHealth_LostAddress(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.Cluster(1)[0]
	next, floating, absent := l.Address(101), l.Address(102), l.Address(103)
	run := func(name, flags string) string {
		return fmt.Sprintf("docker run -d --restart always --name %s -l SERVICE_8080_NAME=%[1]s %s --entrypoint /webapp webapp -abrupt 8080\n",
			name, flags)
	}
	other := l.NewHost(2)
	other.Await("docker info")
	other.Sh("ip address add " + floating + "/24 dev eth0; systemd-run /shared/webapp 8082")
	h.Await("curl -sS http://" + floating + ":8082")
	const bindAny = "sysctl -w net.ipv4.ip_nonlocal_bind=1"
	h.Sh(bindAny)
	h.Sh(run("web", "-p "+h.IP+":8080:8080") + run("wildcard", "-p 8081:8080") + run("floating", "-p "+floating+":8082:8080") +
		run("nat", "-p 8083:8080 -l SERVICE_IP="+absent) + run("labelled", "-p 8084:8080 -l SERVICE_IP="+h.IP))
	unharmed := hasStatus("passing", "wildcard", "floating", "nat")
	h.Await(hasStatus("passing", "web", "labelled") + unharmed)

	h.Sh("ip address del " + h.IP + "/24 dev eth0; ip address add " + next + "/24 dev eth0")
	words := " | tr -s ' \\n' ' ' | grep 'lost " + h.IP + " and has " + next + ": correct PRIVATE_IP'\n"
	h.Await("berth instances wildcard | grep -F " + next + "\n" + hasStatus("critical", "web", "labelled") + unharmed)
	h.Await("berth explain web" + words + "berth doctor" + words)
	h.Sh("systemctl restart berth; for i in $(seq 50); do " +
		"if getent hosts web.service.consul labelled.service.consul | grep .; then exit 1; fi; sleep 0.1; done")

	h.Sh("ip address add " + h.IP + "/24 dev eth0")
	h.Await(hasStatus("passing", "web", "labelled") + unharmed)

	// The reboot takes the second address away.
	h.Sh(run("second", "-p "+next+":8085:8080") + run("third", "-p 8086:8080 -l SERVICE_IP="+next))
	h.Await(`sed -E 's/"[0-9a-f]{64}":/\n/g' /var/lib/berth/docker*.json | grep '"third".*Held....` + next + "'")
	h.Reboot()
	h.Await("berth doctor | grep 'lost " + next + " and has " + h.IP + ": correct PRIVATE_IP'") // Docker could not start it

	if h.DockerMajor() >= 29 { // a start that fails takes the container out of its network
		h.Sh("docker network connect bridge second; docker network connect bridge floating")
	}
	h.Sh(bindAny + "; docker start second floating")
	h.Await(hasStatus("critical", "second", "third") + hasStatus("passing", "web") + unharmed)
}

// TestFalseHealth_DockerProxy has docker-proxy accept the connections of TCP checks.
func TestFalseHealth_DockerProxy(t *testing.T) {
	testutil.Long(t)
	const closer = `python3 -c 'import socket
s = socket.create_server(("", 80))
while True: s.accept()[0].close()'`
	h := lab.New(t).Cluster(1, "sysctl -w net.ipv6.conf.lo.disable_ipv6=0")[0]
	h.Sh("systemctl stop berth; ip address add fd00:93::1/128 dev lo; systemd-run berth agent -dev")
	for name, flags := range map[string]string{"four": "-p 80", "six": "-p [fd00:93::1]::80 -l SERVICE_ADDRESS_FAMILY=ipv6"} {
		h.Sh("docker run -d -v /usr:/usr:ro -l SERVICE_CHECK_TCP=true -l SERVICE_CHECK_INTERVAL=1s -l SERVICE_NAME=" + name +
			" --name " + name + " " + flags + " glibc sleep 1000")
		refused := hasStatus("critical", name) + "curl -sS 127.0.0.1:8500/v1/health/checks/" + name + " | grep 'refused by the container'"
		h.Await(refused)
		h.Sh("docker exec -d " + name + " " + closer)
		h.Await(hasStatus("passing", name))
		h.Sh("kill $(docker top " + name + " | awk '/python3/ {print $2}')")
		h.Await(refused)
	}
}

// TestFalseHealth_Unit reloads and restarts the unit with files that it cannot apply.
func TestFalseHealth_Unit(t *testing.T) {
	testutil.Long(t)
	h := lab.New(t).Cluster(1)[0]
	h.Sh("echo 'disable_coordinates: true' >/etc/berth/late.yaml; systemctl reload berth; berth status | grep 'restart.*disable_coordinates'")
	h.Await("berth doctor")
	h.Sh("systemctl restart berth; berth status >status; ! grep disable_coordinates status")

	const lastActive = "systemctl show --value -p ActiveEnterTimestampMonotonic berth"
	const allFail = `for pause in 0 0 0.1 0.2 0.3 0.5 0.7 1; do for verb in restart start; do
		if systemctl $verb berth; then exit 1; fi; sleep $pause; done; done; `
	before := h.Sh(lastActive)
	h.Sh(typo + allFail + outsideOK)
	testutil.Equal(t, h.Sh(lastActive), before)
	h.Reboot()
	h.Await("systemctl is-active multi-user.target")
	h.Sh(allFail + "systemctl restart docker; " + outsideOK)
	testutil.Equal(t, h.Sh(lastActive), "0")
	h.Sh("rm /etc/berth/typo.yaml")
	h.Await("systemctl is-active berth; " + bothWork)

	// A copy of the unit from 0.5.0 must not hold Docker up either.
	h.Sh(typo + "sed '/RESTART_PAUSES/d; s/^RestartSec=.*/RestartSec=0/' /lib/systemd/system/berth.service >/etc/systemd/system/berth.service")
	h.Reboot()
	h.Sh(outsideOK)
}

// TestFalseHealth_ProxyBehindDockerProxy has a proxy that runs, and listens only for a while.
func TestFalseHealth_ProxyBehindDockerProxy(t *testing.T) {
	testutil.Long(t)
	h := lab.New(t).Cluster(1, "sysctl -w net.ipv6.conf.lo.disable_ipv6=0")[0]
	h.Sh(`ip address add fd00:93::1/128 dev lo; berth domain add -proxy-labels -proof=false example.com
		docker run -d -v /usr:/usr:ro --name proxy -l SERVICE_IGNORE=true -p [fd00:93::1]:443:443 glibc sleep 1000
		docker run -d -l caddy=wiki.example.com --entrypoint /webapp webapp 8080`)
	const refused = "berth instances wiki.example.com -format=json | grep 'refused by the container'"
	h.Await(refused)
	h.Sh(`docker exec -d proxy python3 -c 'import socket, time; s = socket.create_server(("", 443)); time.sleep(1000)'`)
	h.Await(hasStatus("passing", "wiki.example.com"))
	h.Sh("kill $(docker top proxy | awk '/python3/ {print $2}')")
	h.Await(refused)
}

// TestFalseHealth_OtherAddresses takes away the address of a proxy, and the second one of a dual-stack instance.
func TestFalseHealth_OtherAddresses(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h, front := l.Cluster(1, "sysctl -w net.ipv6.conf.lo.disable_ipv6=0")[0], l.Address(101)
	addresses := func(verb string) {
		h.Sh(fmt.Sprintf("ip address %s %s/24 dev eth0; ip address %[1]s fd00:93::1/128 dev lo", verb, front))
	}
	addresses("add")
	h.Sh("ip route add unreachable fd00:93::/64; berth domain add -proxy-labels -proof=false example.com")
	for _, flags := range []string{"-l SERVICE_IGNORE=true -p " + front + ":443:8080", "-l caddy=wiki.example.com",
		"-l SERVICE_NAME=dual -l SERVICE_ADDRESS_FAMILY=dual -p " + h.IP + ":8080:8080 -p [fd00:93::1]:8080:8080"} {
		h.Sh("docker run -d " + flags + " --entrypoint /webapp webapp 8080")
	}
	const resolvesTo = "getent hosts dual.service.consul. | grep -F " // it prefers IPv6
	whole := hasStatus("passing", "wiki.example.com") + resolvesTo + "fd00:93::1"
	h.Await(whole)
	addresses("del")
	h.Await(hasStatus("critical", "wiki.example.com"))
	h.Await(resolvesTo + h.IP)
	addresses("add")
	h.Await(whole)
}
