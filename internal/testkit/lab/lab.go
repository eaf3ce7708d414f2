//go:build hosts

// Package lab starts hosts for tests: containers with systemd and a Docker engine of their own.
package lab

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

const (
	// Root is the repository, seen from a package in test.
	Root = "../.."
	// Patience bounds each wait.
	Patience = 3 * time.Minute
)

// bootScript makes a container a host of its own: a new boot ID at each start, a resolv.conf that
// is a file, and control groups for an engine. Units that would change the kernel are masked.
// berth's unit has a /proc of its own, so a drop-in mounts the boot ID there too.
// /usr is an overlay of the kernel's: through a storage driver such as fuse-overlayfs, programs start slowly.
const bootScript = `
mkdir -p /overlay/upper /overlay/work
mount -t overlay -o lowerdir=/usr,upperdir=/overlay/upper,workdir=/overlay/work overlay /usr` + engineScript + `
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
# Not earlier: with this directory, systemctl takes systemd to be running.
mkdir -p /run/systemd/system/berth.service.d
printf '[Service]\nBindReadOnlyPaths=/run/boot_id:/proc/sys/kernel/random/boot_id\n' \
	>/run/systemd/system/berth.service.d/boot-id.conf
mount --make-rshared /
exec /sbin/init`

// Run runs a program at the root of the repository, with more variables, and returns its output.
func Run(env []string, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env = Root, append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(bytes.TrimSpace(out)), err
}

// Must is Run for a program that has to succeed.
func Must(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := Run(nil, name, args...)
	testutil.NoError(t, err)
	return out
}

// Lab is a network without a route out, with an upstream resolver.
type Lab struct {
	T      *testing.T
	name   string
	system system // of new hosts
	subnet string // the first three bytes
	Shared string // mounted at /shared on each host

	engineDirs []string // with programs that replace those of new hosts
}

// New makes a lab that ends with the test.
func New(t *testing.T) *Lab {
	l := &Lab{T: t, system: debian12, name: fmt.Sprint("berth-hosts-", os.Getpid()), Shared: t.TempDir()}
	var err error
	for i := range 5 { // another lab may have the subnet
		l.subnet = fmt.Sprint("10.215.", (os.Getpid()+i)%250)
		if _, err = Run(nil, "docker", "network", "create", "--internal", "--subnet", l.subnet+".0/24", l.name); err == nil {
			break
		}
	}
	testutil.NoError(t, err)
	t.Cleanup(func() { Must(t, "docker", "network", "rm", l.name) })
	l.start("upstream", l.Address(53), debian12, nil,
		"dnsmasq", "--keep-in-foreground", "--no-resolv", "--local=/#/", "--address=/example.com/192.0.2.80")
	return l
}

// Address returns an address of the network. Number 1 is that of the test itself.
func (l *Lab) Address(n int) string { return fmt.Sprint(l.subnet, ".", n) }

// HostAddress is that of host-n.
func (l *Lab) HostAddress(n int) string { return l.Address(10 + n) }

// Serve runs a command at the network's address n, with the shared directory, and returns that address.
func (l *Lab) Serve(name string, n int, command ...string) string {
	l.start(name, l.Address(n), debian12, nil, command...)
	return l.Address(n)
}

func (l *Lab) start(name, ip string, s system, flags []string, command ...string) (container string) {
	container = l.name + "-" + name
	l.T.Cleanup(func() { _, _ = Run(nil, "docker", "rm", "-f", "-v", container) })
	Must(l.T, "docker", slices.Concat([]string{
		"run", "-d", "--name", container, "--hostname", name, "--network", l.name, "--ip", ip,
		"-v", s.usrVolume + ":/usr:ro", "-v", l.Shared + ":/shared",
	}, flags, []string{s.image}, command)...)
	return container
}

// Host is a Debian with systemd and a Docker engine of its own.
type Host struct {
	t                   *testing.T
	Name, IP, Container string
	Env                 []string // NAME=value, for each command
}

// NewHost starts host-n. Its /var is a volume, because on fuse-overlayfs one fsync stops the whole file system.
// The hosts have their own control group, so that the containers of other suites do not starve them.
func (l *Lab) NewHost(n int) *Host {
	h := &Host{t: l.T, Name: fmt.Sprint("host-", n), IP: l.HostAddress(n)}
	h.Container = l.start(h.Name, h.IP, l.system, append([]string{
		"--cap-add", "SYS_ADMIN", "--cap-add", "NET_ADMIN", "--cap-add", "SYS_PTRACE",
		"--security-opt", "seccomp=unconfined", "--security-opt", "apparmor=unconfined",
		"--security-opt", "systempaths=unconfined", "--cgroupns", "private", "--cgroup-parent", "berthlab.slice",
		"--stop-signal", "SIGRTMIN+3", "--tmpfs", "/run", "--tmpfs", "/run/lock", "--tmpfs", "/tmp",
		"-v", "/var", "-v", "/overlay",
		"-e", "container=docker", "-e", "UPSTREAM=" + l.Address(53),
	}, l.engineOptions()...), "/bin/sh", "-c", l.system.beforeBoot+bootScript)
	l.T.Cleanup(func() {
		if l.T.Failed() {
			out, _ := h.Try("journalctl --no-pager -o cat -n 70 -u berth -u berth-watch -u haproxy; docker logs --tail 70 berth-berth-1 2>&1 | grep -v ^Error:.No")
			testutil.AttachLog(l.T, h.Name, out)
		}
	})
	return h
}

// RunHost runs a parallel subtest on host-n, whose engine has the images of ImportImages. The lab needs BuildWebapp.
func (l *Lab) RunHost(n int, name string, test func(*Lab, *Host)) {
	l.T.Run(name, func(t *testing.T) {
		t.Parallel()
		own := *l
		own.T = t
		h := own.NewHost(n)
		h.Await("docker info")
		h.ImportImages()
		test(&own, h)
	})
}

// Try runs a script as root, in /root.
func (h *Host) Try(script string) (string, error) { return h.exec("sh", "-ec", script) }

func (h *Host) exec(command ...string) (string, error) {
	args := []string{"exec", "-w", "/root"}
	for _, v := range h.Env {
		args = append(args, "-e", v)
	}
	return Run(nil, "docker", slices.Concat(args, []string{h.Container}, command)...)
}

// Sh is Try for a script that has to succeed.
func (h *Host) Sh(script string) string {
	h.t.Helper()
	out, err := h.Try(script)
	testutil.NoError(h.t, err)
	return out
}

// retryScript repeats the script $0 for 20 s, and prints its last output. A `docker exec` costs more than most scripts.
const retryScript = `until out=$(sh -ec "$0" 2>&1); do ((SECONDS < 20)) || { echo "$out"; exit 1; }; sleep 0.3; done`

// Await repeats a script until it succeeds.
func (h *Host) Await(script string) {
	h.t.Helper()
	testutil.Eventually(h.t, Patience, 300*time.Millisecond, func() error {
		if out, err := h.exec("bash", "-c", retryScript, script); err != nil {
			return fmt.Errorf("on %s: %s\n%s", h.Name, script, out)
		}
		return nil
	})
}

// Reboot has systemd shut the host down, and starts it again. An agent that starts with the host must see a new boot ID,
// or it would take the reboot for a restart of its own.
func (h *Host) Reboot() {
	h.t.Helper()
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	before := h.Sh(bootID)
	Must(h.t, "docker", "restart", "-t", "120", h.Container)
	h.Await("docker info") // the agent starts before Docker
	now := h.Sh(bootID)
	if now == before {
		h.t.Fatalf("%s has the boot ID %s again", h.Name, now)
	}
	if pid := h.Sh("systemctl show -p MainPID --value berth"); pid != "0" {
		// An agent that cannot start may have ended meanwhile.
		if seen, err := h.Try("nsenter -m -t " + pid + " " + bootID); err == nil && seen != now {
			h.t.Fatalf("the agent of %s sees the boot ID %s, want its host's %s", h.Name, seen, now)
		}
	}
}

// BuildWebapp puts the web server of ImportImages into the shared directory.
func (l *Lab) BuildWebapp() {
	Must(l.T, "go", "build", "-o", filepath.Join(l.Shared, "webapp"), "./test/webapp")
}

// ImportImages gives the engine an image with the web server, and one that runs the host's /usr.
func (h *Host) ImportImages() {
	h.Sh(`tar -C /shared -c webapp | docker import -c 'ENTRYPOINT ["/webapp", "-delay", "1s", "-drain", "2s", "8080"]' - webapp
		tar -C / -c lib lib64 etc/nsswitch.conf --ignore-failed-read | docker import - glibc`)
}

// KeepRunning starts a command as a systemd service, which starts again after a reboot.
func (h *Host) KeepRunning(name, command string) {
	h.Sh(fmt.Sprintf(`
		printf '[Unit]\nAfter=nss-lookup.target\n[Service]\nExecStart=%s\n[Install]\nWantedBy=multi-user.target\n' \
			>/etc/systemd/system/%s.service
		systemctl -q enable --now %[2]s`, command, name))
}

// KeepRunningInContainer does the same in a container that has the host's /usr. It needs ImportImages.
func (h *Host) KeepRunningInContainer(name, command string) {
	h.Sh("docker run -d --init --restart always -v /usr:/usr:ro -v /shared:/shared --name " + name + " glibc " + command)
}
