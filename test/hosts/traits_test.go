//go:build hosts

package hosts

import (
	"regexp"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// The tests of hosts that differ from a plain Debian in one trait.

const (
	noProblems = `test "$(berth doctor 2>&1 | tee /dev/stderr)" = "No problems."`
	// unwrapped joins the lines of a command's output, for grep.
	unwrapped = ` 2>&1 | tee /dev/stderr | tr -s ' \n' ' '`
)

// says runs a script that has to succeed and to print each of the texts, however it wraps them.
func says(t *testing.T, h *lab.Host, script string, texts ...string) string {
	t.Helper()
	out := h.Sh(script)
	for _, text := range texts {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			t.Fatalf("%s does not say %q:\n%s", script, text, out)
		}
	}
	return out
}

// inMemory makes berth's directories empty at each boot.
const inMemory = `for dir in /etc/berth /var/lib/berth /var/lib/berth-host-dns /var/backups/berth; do
		mkdir -p $dir; echo "tmpfs $dir tmpfs mode=755" >>/etc/fstab
	done
	mount -a`

// forgetResolver removes what else a boot would take from such a host.
const forgetResolver = `systemctl stop berth-watch; cd /etc/systemd/system
	rm berth-* */berth.conf /etc/docker/daemon.json /usr/local/bin/berth; echo nameserver $UPSTREAM >/etc/resolv.conf`

func TestTrait_DirectoriesInMemory(t *testing.T) {
	testutil.Long(t)
	const page, warning = "docs/reference/platforms.md", "will not outlast a boot"
	l := lab.New(t)
	h := l.NewHost(1)
	l.ShareSidecar(h)
	h.CopySidecar()
	h.Sh(inMemory + "; docker compose up -d")
	h.Await(inSidecar + "doctor | grep '" + warning + "'") // as after a boot
	says(t, h, inSidecar+"init", warning, "/var/lib/berth, /etc/berth", "BERTH_ROOT")
	says(t, h, inSidecar+"kv put colour blue; "+inSidecar+"doctor", warning, "BERTH_ROOT")

	h.Sh(blockWith(t, page, "echo BERTH_ROOT") + blockWith(t, page, "docker compose down"))
	install := blockWith(t, "docs/install.md", "sidecar -export")
	for range 2 {
		h.Await(inSidecar + "kv get colour | grep -x blue; " + inSidecar + "doctor | grep -x 'No problems.'")
		lacks(t, h.Sh(inSidecar+"init"), "Warning")
		h.Sh("curl -sS -X PUT http://127.0.0.1:8500/v1/kv/open | grep 'Permission denied'")

		refusal := h.Refuses(install, "BERTH_ROOT")
		lacks(t, refusal, "token")
		mounts := regexp.MustCompile(`(?m)mkdir -p .*$`).FindAllString(refusal, -1)
		h.Sh(strings.Join(mounts, "\n") + "\nberth host install -yes; " + bothWork)
		h.Await(noProblems)
		h.Sh(forgetResolver)
		h.Reboot()
	}
}

func TestTrait_UsernsRemap(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.NewHost(1)
	h.Await("docker info")
	h.Sh("mount -t proc proc /mnt") // a user namespace may mount a /proc only if it sees a whole one, without the lab's boot ID
	h.Sh(`echo '{"userns-remap": "default"}' >/etc/docker/daemon.json; ` + startDocker)
	l.ShareSidecar(h)
	h.CopySidecar()
	h.Sh("docker info | grep userns; docker load -i berth-images.tar; docker compose up -d; " + inSidecar + "init")
	h.Sh(blockWith(t, "docs/install.md", "sidecar -export") + startDocker)
	h.Sh("docker run -d -p 8080:8080 -l SERVICE_8080_NAME=web webapp; berth wait -timeout 1m web")
	h.Sh(bothWork + "; test $(stat -c %u /usr/local/bin/berth) = 0")
	h.Await("curl -fsS http://web:8080; " + noProblems) // without a check, web is registered before it listens

	h.Sh("berth host uninstall; docker compose down; docker ps -q | xargs docker rm -f; " + startDocker)
	lab.Must(t, "cp", "compose/one-host/compose.yaml", l.Shared+"/one-host.yaml")
	h.Sh(`export COMPOSE_FILE=/shared/one-host.yaml; docker compose up -d --no-build; docker compose exec berth berth wait web
		docker compose run --rm get http://web.service.consul:8080 | grep 'hello from web'`)
}

func TestTrait_IPv6OnlyNetwork(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.UseNewestEngine()
	l.BuildPackage()
	const (
		// Docker's nftables backend leaves forwarding to the administrator. A boot of the lab's hosts applies no sysctl.d.
		forward  = "sysctl -qw net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.forwarding=1"
		create   = forward + "; docker network create --ipv4=false --ipv6 six; "
		idle     = " -d --restart always -v /usr:/usr:ro --stop-signal KILL glibc sleep infinity; "
		resolves = "docker exec job " + bothNames
	)
	l.RunHost(1, "before", func(l *lab.Lab, h *lab.Host) {
		h.Sh("echo '[Service]\nExecStartPre=" + forward + "' | install -D /dev/stdin /etc/systemd/system/docker.service.d/forward.conf")
		h.Sh(create + "docker run --name job --network six" + idle + "docker exec job getent hosts example.com; " + installPackage)
		says(l.T, h, "berth init -yes", "the IPv6-only network six")
		h.Reboot()
		h.Await(resolves + "; " + bothWork + "; " + noProblems)
	})
	l.RunHost(2, "later", func(l *lab.Lab, h *lab.Host) {
		h.Sh(installPackage + "; berth init -yes; docker network create four; " + create +
			"docker run --name both --network six --network four" + idle + "docker exec both " + bothNames)
		h.Await(noProblems + "; " + upToDate + "; grep 169.254.53.1 /etc/docker/daemon.json")

		h.Sh("docker run --name job --network six" + idle)
		out := h.Refuses("berth doctor", "IPv6-only", "job", "berth host install")
		lacks(l.T, out, "firewall", "both")
		says(l.T, h, "berth host install -yes; "+startDocker, "berth's address leaves /etc/docker/daemon.json")
		h.Await(resolves + "; " + bothWork + "; " + noProblems)
	})
	release := l.BuildRelease(testrelease.Seventh)
	l.RunHost(3, "an upgrade", func(l *lab.Lab, h *lab.Host) {
		h.Sh("apt-get install -y " + release + "; berth init -yes; cp /etc/docker/daemon.json before; " + create +
			"docker run --name job --network six -v /usr:/usr:ro glibc true; " + installPackage)
		h.Await(`grep "release.*$(dpkg-query -Wf '${Version}' berth)" /var/lib/berth/host-dns.json`) // the watcher has seen it
		h.Await("cmp before /etc/docker/daemon.json; " + bothWork + "; " + noProblems)
	})
}

func TestTrait_ConfigFile(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.BuildPackage()
	const config = "/var/packages/ContainerManager/etc/dockerd.json"
	l.RunHost(1, "like Synology", func(l *lab.Lab, h *lab.Host) {
		h.Sh("mkdir -p $(dirname " + config + "); echo {} >" + config + `
			echo "DOCKER_OPTS='$ENGINE_FLAGS --config-file ` + config + `'" >>/etc/default/docker
			` + startDocker + "; " + installPackage)
		printed := says(l.T, h, "berth init -yes", config, "synopkg restart ContainerManager")
		h.Sh("echo '{" + regexp.MustCompile(`"dns": \S+`).FindString(printed) + "}' >" + config + "; " + startDocker)
		lacks(l.T, h.Sh("berth host install -yes -docker"), "dockerd")
		h.Await(bothWork + "; " + noProblems + "; test ! -e /etc/docker/daemon.json")
		lacks(l.T, says(l.T, h, "berth host doctor", config+" names berth at 169.254.53.1, and dockerd has started since"), "[warn]")

		// Synology's engine has other names for its bridges.
		h.Sh(`id=$(docker network create app); was=br-$(echo $id | cut -c-12); now=docker-$(echo $id | cut -c-8)
			ip link set $was down; ip link set $was name $now; ip link set $now up; iptables -A INPUT -i docker-+ -j DROP`)
		h.FollowRules(h.Refuses("berth host doctor", "containers on app", "-i docker-+"))
		h.Sh("berth host doctor")
		says(l.T, h, "berth host uninstall", `Warning: remove 169.254.53.1 from "dns" in `+config)
	})
}

func TestTrait_DomainInAFile(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	hosts := l.Cluster(2)
	first, joined := hosts[0], hosts[1]
	for _, h := range hosts {
		testutil.Equal(t, h.Sh("berth validate /etc/berth"), "Configuration is valid!")
		h.Sh("echo 'domain: lon' >/etc/berth/site.yaml; systemctl restart berth")
	}
	const warning = "domain in /etc/berth/site.yaml is ignored, because /etc/berth/zz-init.yaml overrides it"
	says(t, joined, "berth validate /etc/berth", warning, "remove the key from zz-init.yaml")
	says(t, joined, "journalctl -u berth", warning)
	joined.Sh("sed -i /^domain:/d /etc/berth/zz-init.yaml; systemctl restart berth")
	for _, h := range hosts {
		testutil.Equal(t, h.Sh("berth validate /etc/berth"), "Configuration is valid!")
		h.Await("berth doctor" + unwrapped + ` | grep "the agent's domain is lon.*berth host install"`)
		lacks(t, h.Refuses("berth doctor"), "start the agent", "firewall")
		h.Sh("berth host install -yes; getent hosts consul.service.lon; " + bothWork)
		h.Await(noProblems)
	}
	l.RequireCalm(first)
}

func TestTrait_InstallWaitsForTheWatcher(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.Cluster(1)[0]
	// The watcher's and the command's rollback each take a few seconds.
	h.Sh(`printf '#!/bin/sh\n[ ! -e /run/slow ] || { touch /run/begun; sleep 1; }\nexec /usr/bin/systemctl "$@"\n' >/usr/local/sbin/systemctl
		chmod +x /usr/local/sbin/systemctl`)
	for _, pause := range []string{"0", "3"} { // before the watcher has noticed, and while it works
		h.Sh(`touch /run/slow; rm -f /run/begun; berth host uninstall >/dev/null &
			until test -e /run/begun; do sleep 0.01; done; kill -9 $!; sleep ` + pause + `
			(sleep 3; rm /run/slow) &
			berth host install -yes; wait`)
		h.Await(upToDate + "; systemctl is-active berth-watch berth-standby; " + bothWork + "; " + noProblems)
	}
}

// Proxmox writes a container's resolv.conf before it starts the container.
func TestTrait_ResolvConfWrittenBeforeTheBoot(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.Cluster(1)[0]
	h.Sh(`systemctl stop berth-watch
		printf '# --- BEGIN PVE ---\nsearch corp.example\nnameserver %s\n# --- END PVE ---\n' $UPSTREAM >/etc/resolv.conf`)
	h.Reboot()
	h.Await(bothWork + "; grep -x 'search short.consul corp.example' /etc/resolv.conf; " + noProblems)
}
