//go:build linux

package main

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// TestHost_Containers installs on a host whose real dockerd reads /etc/docker/daemon.json.
func TestHost_Containers(t *testing.T) {
	t.Parallel()
	dockertest.Require(t)
	suite := dockertest.Stable // older engines do not show the upstreams of their embedded resolver
	if dockertest.Default() == dockertest.Newest {
		suite = dockertest.Newest
	}
	bin := prepare(t, "../../scripts/test/engine.sh", string(suite))
	runInNamespace(t, nil, "BERTH_TEST_CONTAINERS="+bin, "PATH="+bin+":"+os.Getenv("PATH"))
}

// startDocker returns a function that stops the engine and leaves its containers running.
func (b *hostBench) startDocker(t *testing.T) (stop func()) {
	engine := b.start("dockerd", "--data-root=/run/docker-data", "--storage-driver=vfs",
		"--iptables=false", "--ip6tables=false", "--live-restore")
	b.prints(t, "docker version", "Server:")
	return func() { engine.Stop(syscall.SIGTERM) }
}

func (b *hostBench) containers(t *testing.T) {
	stop := b.startDocker(t)
	defer func() { b.sh("docker ps -aq | xargs -r docker rm -f"); stop() }()
	b.sh(`set -e; tar -C /bin -c busybox | docker import - busybox
		ip link add lan0 type veth peer name lan1; ip link set lan0 up; ip link set lan1 up
		docker network create -d macvlan -o parent=lan0 --subnet 10.97.0.0/24 lan
		docker network create apps`)
	run := func(name, flags string) {
		b.sh("docker run -d --name " + name + " " + flags + " busybox /busybox sleep 600")
	}
	findsWeb := func(name string) {
		b.prints(t, "docker exec "+name+" /busybox nslookup -type=a web.service.consul", "10.1.2.3")
	}
	b.prints(t, "berth resolve -dns-addr=172.17.0.1:53 web A", "10.1.2.3")
	run("old", "")
	run("camera", "--network lan")

	// macvlan containers keep resolving, or install stops.
	b.host(t, 1, "install --yes --docker", "macvlan network lan", "camera would lose DNS")
	b.host(t, 0, "install --yes", "macvlan network lan", "daemon.json stays as it is")
	b.sh("test ! -e /etc/docker/daemon.json && docker restart -t 0 camera")
	findsWeb("camera")
	b.host(t, 0, "doctor", "[ok  ] containers ask berth at 127.0.0.1: camera\n")
	b.host(t, 0, "uninstall")
	stop()
	b.host(t, 1, "install --yes --no-fallback", "start dockerd, or use --docker")
	b.host(t, 0, "install --yes", "Docker cannot be asked", "daemon.json stays as it is")
	b.sh("test ! -e /etc/docker/daemon.json")
	b.host(t, 0, "uninstall")
	stop = b.startDocker(t)
	b.sh("docker rm -f camera")

	// The doctor reports what containers have, not what daemon.json says.
	run("pihole", "--network lan --dns 10.97.0.1")
	b.host(t, 0, "install --yes --docker")
	b.host(t, 0, "doctor", "dockerd has not restarted", "still ask 10.99.0.53: old\n")
	testutil.Equal(t, strings.Contains(b.sh("berth host doctor"), "containers ask berth"), false)
	stop()
	stop = b.startDocker(t)
	run("new", "")
	run("app", "--network apps")
	run("late", "--network lan")
	findsWeb("app")
	b.host(t, 1, "doctor", "dockerd has started since", "still ask 10.99.0.53: old\n",
		"[ok  ] containers ask berth at 172.17.0.1: app, new\n",
		"[FAIL] berth at 172.17.0.1 does not answer these containers: late\n")

	b.prints(t, "setpriv --reuid 12345 --regid 12345 --clear-groups berth leave",
		"Warning: this agent is the only DNS server of new containers")
	b.restartAgent("")
	b.host(t, 0, "uninstall")
	b.prints(t, "berth leave", "only DNS server of running containers (app, late, new).")
	b.restartAgent("")
	b.sh("docker rm -f app late new")
	testutil.Equal(t, b.sh("berth leave"), "Graceful leave complete\n")
}

// oneHost runs the agent as compose/one-host does. A dnsmasq stands in for the stub of resolved.
func (b *hostBench) oneHost(t *testing.T, file string) {
	const compose = "docker compose -f /tmp/one/compose.yaml "
	forwards := func(name, want string) {
		t.Helper()
		b.prints(t, "berth resolve -dns-addr=172.17.0.1:53 "+name+" A", want)
	}
	b.kill(&b.agent)
	b.write("/tmp/one/compose.yaml", file)
	b.serve(t, "127.0.0.53", "--host-record=stub.example,10.7.0.8")
	b.write("/run/systemd/resolve/resolv.conf", corporateConf)
	b.write("/etc/resolv.conf", "nameserver 127.0.0.53\n")
	stop := b.startDocker(t)
	defer func() { b.sh(compose + "down -t 0"); stop() }()
	// With the race detector the program needs libc.
	b.sh(`tar -hc $(ldd ` + b.berth + ` | grep -o '/[^ ]*') -C /usr/local/bin berth |
		docker import -c 'ENTRYPOINT ["/berth"]' - berth && ` + compose + "up -d berth")
	b.prints(t, "berth health", "healthy: leader")
	b.host(t, 0, "install --yes --docker --no-fallback --mode resolvconf-file")
	testutil.Equal(t, strings.Contains(b.sh("berth host doctor || true"), "one-berth-1"), false)
	stop()
	stop = b.startDocker(t)
	b.sh(compose + "restart -t 0 berth")
	forwards("www.corp.example", "10.7.0.4")

	b.sh("mv /run/systemd/resolve/resolv.conf /run/away")
	b.prints(t, "berth health", "mount /run/systemd/resolve into")
	b.sh("mv /run/away /run/systemd/resolve/resolv.conf")
	b.prints(t, compose+"exec -T berth /berth leave", "only DNS server of new containers")
	b.sh(compose + "restart -t 0 berth")
	b.prints(t, "berth health", "healthy: leader")
	testutil.Equal(t, strings.Contains(b.sh(compose+"logs berth"), "has replaced"), false)

	b.host(t, 0, "uninstall") // dockerd goes on naming berth to its containers
	forwards("ns.corp.example", "10.99.0.53")
	b.sh(compose + "restart -t 0 berth")
	forwards("stub.example", "10.7.0.8")
}
