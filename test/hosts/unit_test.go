//go:build hosts

package hosts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// childScript does what ordinary scripts do, and then notes that the child process $1 has worked.
const childScript = `#!/bin/sh -e
ping -c1 127.0.0.1
nice true
ionice -c3 true
ulimit -n 512
ip route
test -x /bin/sh
cp -p /etc/passwd "$(mktemp)"
# A thread, and the memory of a just-in-time compiler.
python3 -c 'import mmap, threading; threading.Thread().start(); mmap.mmap(-1, 4096, prot=7)'
# The sandbox still refuses, and kills nothing.
chroot / true 2>&1 | grep -q 'cannot change root'
test ! -w /var/lib
touch "/var/lib/berth/ran-$1"
`

// childrenConfig has the agent start each kind of child process. It joins the server in serverConfig.
const childrenConfig = `
data_dir: /var/lib/berth
advertise_addr: '{{ GetPrivateIP }}'
retry_join: ['exec=child join >&2 && echo 127.0.0.1:9301']
enable_local_script_checks: true
disable_remote_exec: false
watches: [{type: nodes, args: [child, watch]}]
notify: {command: [child, notify], delay: 0s}
dns_config: {resolv_conf: /run/systemd/resolve/resolv.conf}
performance: {leave_drain_time: 1ms}
checks:
  - {name: child, args: [child, check], interval: 2s}
  - {name: killed, args: [sh, -c, 'kill -KILL $$'], interval: 2s}
`

const serverConfig = `
server: true
bootstrap_expect: 1
node_name: server
data_dir: /root/server
ports: {http: 9500, dns: -1, server: 9300, serf_lan: 9301, serf_wan: -1}
`

// likeSystemd239 takes from the unit what that version lacks: four directives, and the newer members of
// @system-service on 64-bit machines.
const likeSystemd239 = `
sed -E '/^(RestartKillSignal|ProtectClock|ProtectHostname|ProtectKernelLogs)=/d' /lib/systemd/system/berth.service \
	>/etc/systemd/system/berth.service
printf '[Service]\nSystemCallFilter=~%s\n' clone3 close_range epoll_pwait2 faccessat2 fchmodat2 futex_waitv \
	io_pgetevents io_uring_enter io_uring_register io_uring_setup openat2 pidfd_open pidfd_send_signal \
	process_madvise rseq set_mempolicy_home_node >>/etc/systemd/system/berth.service
systemctl daemon-reload`

// TestUnit runs every kind of child process under the packaged unit, then restarts, upgrades and stops the agent.
// BERTH_TEST_SYSTEMD may name a tar archive with another systemd, which is unpacked over the host's.
func TestUnit(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.NewHost(1)
	l.BuildPackage()
	for name, text := range map[string]string{
		"child": childScript, "berth.yaml": childrenConfig, "server.yaml": serverConfig,
	} {
		testutil.NoError(t, os.WriteFile(filepath.Join(l.Shared, name), []byte(text), 0o644))
	}
	h.Await("docker info")
	if archive := os.Getenv("BERTH_TEST_SYSTEMD"); archive != "" {
		lab.Must(t, "cp", archive, l.Shared+"/systemd.tar")
		h.Sh("tar -C / --keep-directory-symlink -xf /shared/systemd.tar")
		h.Reboot()
	}
	t.Log(h.Sh("systemctl show -p Version"))
	h.ImportImages()
	// Docker lets every user ping; Debian 12 does not.
	h.Sh(`echo 1 0 >/proc/sys/net/ipv4/ping_group_range
		ip route replace default via ` + l.Address(53) + `
		install /shared/child /usr/local/bin/
		install -D -m 644 -t /etc/berth /shared/berth.yaml
		dpkg -i --no-triggers --force-confold /shared/berth_*.deb
		systemctl stop berth`)
	h.KeepRunning("server", "/usr/bin/berth agent -config-file /shared/server.yaml -docker=false -advertise "+h.IP)
	h.Await("berth kv put -http-addr 127.0.0.1:9500 ready")
	// Only busctl tells the agent that this link's server, the upstream, has example.com.
	h.Sh(`echo 'nameserver 127.0.0.9' >/etc/resolv.conf; systemctl start systemd-resolved
		resolvectl dns eth0 ` + l.Address(53) + `; resolvectl domain eth0 '~example.com'`)

	for _, setup := range []string{"", likeSystemd239} {
		h.Sh(setup + "\nrm -f /var/lib/berth/ran-* /var/lib/berth/notified.json*; systemctl start berth")
		childrenWork(h)
		onlyAStopLeaves(t, h)
	}
	slowLeaveStaysDown(t, h)
}

// slowLeaveStaysDown leaves for longer than the unit allows for a stop, as a server without a leader does.
func slowLeaveStaysDown(t *testing.T, h *lab.Host) {
	h.Sh(`echo TimeoutStopSec=1 >>/etc/systemd/system/berth.service; systemctl daemon-reload
		sed -i 's/leave_drain_time: 1ms/leave_drain_time: 2s/' /etc/berth/berth.yaml; systemctl start berth
		berth services register -name web -port 80; berth leave`)
	h.Await("systemctl is-active berth | grep -x inactive")
	testutil.Equal(t, h.Sh("systemctl show --value -p Result berth"), "success")
}

func childrenWork(h *lab.Host) {
	h.Sh("berth members | grep 'host-1 *" + h.IP + ":'")
	h.Sh("docker run -d --name web -p 8080:8080 -l SERVICE_NAME=web webapp")
	h.Await("berth catalog services | grep -x web")
	h.Sh("berth exec -node host-1 child exec")
	h.Await("cd /var/lib/berth; ls ran-join ran-check ran-watch ran-notify ran-exec")
	h.Await("berth doctor | grep 'Killed by signal SIGKILL'")
	h.Await("berth resolve example.com | grep 192.0.2.80")
	h.Sh("docker rm -f web")
	h.Await("berth catalog services >services; ! grep -x web services")
}

func onlyAStopLeaves(t *testing.T, h *lab.Host) {
	t.Helper()
	stops := func(command string, leave bool) {
		t.Helper()
		run := h.Sh("systemctl show --value -p MainPID berth")
		h.Sh(command)
		logged := "journalctl -o cat _PID=" + run + " | grep 'signal received'"
		h.Await(logged)
		if line := h.Sh(logged); !strings.Contains(line, fmt.Sprint("leave=", leave)) {
			t.Fatalf("%s: %s", command, line)
		}
	}
	const dnsSockets = "ss -Hlnue src 127.0.0.1:53 2>/dev/null | grep -o 'ino:[0-9]*' | sort | grep ."
	before := h.Sh(dnsSockets)
	stops("systemctl restart berth", false)
	stops("systemctl try-restart berth", false) // as an upgrade of the rpm does
	stops("dpkg -i --no-triggers /shared/berth_*.deb", false)
	testutil.Equal(t, h.Sh(dnsSockets), before)
	h.Await("berth members | grep 'server.*alive'")
	stops("systemctl stop berth", true)
	h.Await("berth members -http-addr 127.0.0.1:9500 | grep 'host-1.*left'")
	testutil.Equal(t, h.Sh("systemctl show --value -p Result berth"), "success")
}
