//go:build hosts

package hosts

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testutil"
)

const (
	root      = "../.."
	hostImage = "berth-stack-host:12"
	patience  = 3 * time.Minute
)

// bootScript makes a container a host of its own: a new boot ID at each start, a resolv.conf that
// is a file, and control groups for an engine. Units that would change the kernel are masked.
const bootScript = `
cat /proc/sys/kernel/random/uuid >/run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
mount -o remount,rw /sys/fs/cgroup
for d in /sys/fs/cgroup/*/; do mount -o remount,bind,rw "$d" 2>/dev/null; done
umount /etc/resolv.conf
if [ ! -e /etc/.booted ]; then
	echo "nameserver $UPSTREAM" >/etc/resolv.conf
	systemctl -q mask systemd-sysctl.service systemd-modules-load.service systemd-binfmt.service \
		systemd-pstore.service getty.target apt-daily.timer apt-daily-upgrade.timer man-db.timer
	systemctl -q disable haproxy
	touch /etc/.booted
fi
mount --make-rshared /
exec /sbin/init`

func run(env []string, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env = root, append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(bytes.TrimSpace(out)), err
}

func must(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := run(nil, name, args...)
	testutil.NoError(t, err)
	return out
}

// lab is a network without a route out, with an upstream resolver.
type lab struct {
	t      *testing.T
	name   string
	subnet string // the first three bytes
	shared string // mounted at /shared on each host
}

func newLab(t *testing.T) *lab {
	l := &lab{
		t: t, name: fmt.Sprint("berth-hosts-", os.Getpid()),
		subnet: fmt.Sprint("10.215.", os.Getpid()%250), shared: t.TempDir(),
	}
	must(t, "docker", "network", "create", "--internal", "--subnet", l.subnet+".0/24", l.name)
	t.Cleanup(func() { must(t, "docker", "network", "rm", l.name) })
	l.start("upstream", l.address(53), hostImage,
		"dnsmasq", "--keep-in-foreground", "--no-resolv", "--local=/#/", "--address=/example.com/192.0.2.80")
	return l
}

// address 1 is that of the test itself.
func (l *lab) address(n int) string { return fmt.Sprint(l.subnet, ".", n) }

func (l *lab) start(name, ip string, args ...string) (container string) {
	container = l.name + "-" + name
	l.t.Cleanup(func() { _, _ = run(nil, "docker", "rm", "-f", "-v", container) })
	must(l.t, "docker", append([]string{
		"run", "-d", "--name", container, "--hostname", name, "--network", l.name, "--ip", ip,
	}, args...)...)
	return container
}

// host is a Debian with systemd and a Docker engine of its own.
type host struct {
	t                   *testing.T
	name, ip, container string
	env                 []string // NAME=value, for each command
}

func (l *lab) newHost(n int) *host {
	h := &host{t: l.t, name: fmt.Sprint("host-", n), ip: l.address(10 + n)}
	h.container = l.start(h.name, h.ip,
		"--cap-add", "SYS_ADMIN", "--cap-add", "NET_ADMIN", "--cap-add", "SYS_PTRACE",
		"--security-opt", "seccomp=unconfined", "--security-opt", "apparmor=unconfined",
		"--security-opt", "systempaths=unconfined", "--cgroupns", "private",
		"--stop-signal", "SIGRTMIN+3", "--tmpfs", "/run", "--tmpfs", "/run/lock", "--tmpfs", "/tmp",
		"-v", "/var/lib/docker", "-v", l.shared+":/shared", "-e", "container=docker", "-e", "UPSTREAM="+l.address(53),
		hostImage, "/bin/sh", "-c", bootScript)
	l.t.Cleanup(func() {
		if l.t.Failed() {
			out, _ := h.try("journalctl --no-pager -o short-precise -n 70 -u berth -u haproxy")
			l.t.Logf("%s:\n%s", h.name, out)
		}
	})
	return h
}

func (h *host) try(script string) (string, error) {
	args := []string{"exec", "-w", "/root"}
	for _, v := range h.env {
		args = append(args, "-e", v)
	}
	return run(nil, "docker", append(args, h.container, "sh", "-ec", script)...)
}

func (h *host) sh(script string) string {
	h.t.Helper()
	out, err := h.try(script)
	testutil.NoError(h.t, err)
	return out
}

// await repeats a script until it succeeds.
func (h *host) await(script string) {
	h.t.Helper()
	testutil.Eventually(h.t, patience, 300*time.Millisecond, func() error {
		_, err := h.try(script)
		return err
	})
}

// reboot has systemd shut the host down, and starts it again.
func (h *host) reboot() {
	must(h.t, "docker", "restart", "-t", "120", h.container)
	h.await("docker info")
}

// build puts two versions of the package, and the web server, into the shared directory.
func (l *lab) build(versions ...string) {
	for _, version := range versions {
		_, err := run([]string{"DPKG_DEB_COMPRESSOR_LEVEL=0"}, "make", "-s", "deb", "VERSION="+version)
		testutil.NoError(l.t, err)
		debs, _ := filepath.Glob(filepath.Join(root, "dist", "berth_"+version+"_*.deb"))
		must(l.t, "mv", filepath.Join("dist", filepath.Base(debs[0])), l.shared)
	}
	must(l.t, "go", "build", "-o", filepath.Join(l.shared, "webapp"), "./test/webapp")
}

// importImages gives the engine an image with the web server, and one that runs the host's /usr.
func (h *host) importImages() {
	h.sh(`tar -C /shared -c webapp | docker import -c 'ENTRYPOINT ["/webapp", "-delay", "1s", "-drain", "2s", "8080"]' - webapp
		tar -C / -c lib lib64 etc/nsswitch.conf --ignore-failed-read | docker import - glibc`)
}
