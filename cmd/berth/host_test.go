//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

// TestHost_Usage: wrong command lines have status 2.
func TestHost_Usage(t *testing.T) {
	for _, x := range []struct{ args, want string }{
		{"host install -mode bogus -dry-run", `unknown mode "bogus"`},
		{"host install -search middle -dry-run", "first, last or none"},
		{"host install -address nonsense", "-address"},
		{"host install -docker-address 1.2.3", "-docker-address"},
		{"host install -mode resolvconf-file -address 127.0.0.1:8600 -dry-run", "no room for a port"},
		{"host install now", `unexpected argument "now"`},
		{"host install -nope", "-nope"},
		{"host status a b", `unexpected argument "b"`},
		{"host status a_/b", "not a name"},
		{"host doctor -address x", "-address"},
		{"host lookup", "one NAME"},
	} {
		r := berthCommand(t, []string{"BERTH_HTTP_ADDR=127.0.0.1:1"}, "", strings.Fields(x.args)...)
		if r.status != 2 || !strings.Contains(r.stderr, x.want) {
			t.Errorf("berth %s: status %d, %s", x.args, r.status, r.stderr)
		}
	}
}

func TestHost_Print(t *testing.T) {
	a := newFakeAgent(t, map[string]string{"GET /v1/agent/self": `{"DebugConfig":{"DNSDomain":"corp.berth"}}`})
	r := a.ask(t, "host", "install", "-mode", "print", "-address", "127.0.0.1:8600")
	testutil.Equal(t, r.status, 0)
	if !strings.Contains(r.stdout, "server=/corp.berth/127.0.0.1#8600") {
		t.Error(r.stdout)
	}
}

func TestHost_PrintHasTheUsersDomains(t *testing.T) {
	a := newFakeAgent(t, map[string]string{
		"GET /v1/agent/self":                   `{"DebugConfig":{"DNSDomain":"consul.","registrator.allow_hosts":["lan","consul","Example.ORG.","a/b"]}}`,
		"GET /v1/domain":                       `[{"Name":"example.com"},{"Name":"example.org"},{"Name":"internal"}]`,
		"GET /v1/health/service/berth-gateway": `[{"Node":{},"Service":{"Meta":{"berth-names":"*.apps.internal. gw.container"}}}]`,
	})
	r := a.ask(t, "host", "install", "-mode", "print", "-address", "10.0.0.1")
	testutil.Equal(t, r.stderr, "")
	for _, want := range []string{
		"rebind-domain-ok=/consul/apps.internal/example.com/example.org/internal/\n", "server=/apps.internal/10.0.0.1#53",
		`zone "example.com" IN`, `private-domain: "example.com"`, "~consul ~apps.internal", "#prevent-a-loop",
		"dnsmasq 2.92 or later", "\n    #trust-anchor=example.com\n",
	} {
		if !strings.Contains(r.stdout, want) {
			t.Errorf("no %q in:\n%s", want, r.stdout)
		}
	}
}

// TestHost_Namespace runs the real program in mount and network namespaces of its own, on a
// copy of this machine's root: TestHost_InNamespace has what happens there.
func TestHost_Namespace(t *testing.T) {
	t.Parallel()
	for part := range hostParts {
		t.Run(fmt.Sprint(part), func(t *testing.T) {
			t.Parallel()
			runInNamespace(t, nil, fmt.Sprint("BERTH_TEST_PART=", part))
		})
	}
}

// hostParts is how many machines share the cases of TestHost_InNamespace, which mostly wait for timeouts.
const hostParts = 3

// unavailable skips the test, unless BERTH_REQUIRE_DOCKER=1 says that everything must run.
func unavailable(t *testing.T, why ...any) {
	t.Helper()
	if os.Getenv("BERTH_REQUIRE_DOCKER") == "1" {
		t.Fatal(why...)
	}
	t.Skip(why...)
}

// prepare runs a command that gets or checks something that the test needs.
func prepare(t *testing.T, argv ...string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("runs real resolvers")
	}
	if os.Geteuid() != 0 {
		unavailable(t, "needs root")
	}
	var stderr strings.Builder
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		unavailable(t, argv, err, stderr.String())
	}
	return strings.TrimSpace(string(out))
}

// runInNamespace starts TestHost_InNamespace with more Debian packages and more environment.
func runInNamespace(t *testing.T, packages []string, environ ...string) {
	t.Helper()
	// All processes end with the PID namespace. The shell is its init, and reaps orphans.
	unshare := []string{
		"unshare", "-mnupf", "--mount-proc", "--kill-child", "sh", "-c", `"$@"; exit $?`, "sh",
	}
	prepare(t, append(unshare, "ip", "link")...)
	var roots []string
	for _, set := range [][]string{{"dnsmasq-base", "busybox-static"}, packages} {
		if len(set) > 0 {
			root, err := filepath.Abs("../../build/debroot/host-" + set[0])
			testutil.NoError(t, err)
			prepare(t, append([]string{"../../scripts/test/debroot.sh", root}, set...)...)
			roots = append(roots, root)
		}
	}
	environ = append(environ, "BERTH_TEST_PACKAGES="+strings.Join(roots, ":"), "DOCKER_HOST=")
	dir := t.TempDir()
	self, err := os.Executable()
	testutil.NoError(t, err)
	testutil.NoError(t, os.Symlink(self, filepath.Join(dir, "berth")))
	cmd := exec.Command(unshare[0], append(unshare[1:],
		self, "-test.run=^TestHost_InNamespace$", "-test.v", "-test.timeout=5m")...)
	cmd.Env = append(append(os.Environ(), "BERTH_TEST_NAMESPACE="+dir), environ...)
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
}

// hostBench is a machine in namespaces: resolv.conf names a dnsmasq, and an agent runs.
type hostBench struct {
	t       *testing.T
	berth   string
	agent   *testagent.Process
	dnsmasq *testagent.Process
	config  string // more YAML for the agent
}

const corporateConf = "# corporate\nsearch corp.example\nnameserver 10.99.0.53\noptions edns0 rotate\n"

// TestHost_InNamespace does nothing unless TestHost_Namespace started it.
func TestHost_InNamespace(t *testing.T) {
	dir := os.Getenv("BERTH_TEST_NAMESPACE")
	if dir == "" {
		t.Skip("TestHost_Namespace starts it")
	}
	b := &hostBench{t: t, berth: "/usr/local/bin/berth"}
	owner := os.Getenv("BERTH_TEST_OWNER")
	script, err := os.ReadFile(filepath.Join("testdata", "host", owner+".sh"))
	if owner != "" {
		testutil.NoError(t, err)
	}
	oneHost, err := os.ReadFile("../../compose/one-host/compose.yaml")
	testutil.NoError(t, err)
	b.enter(dir)
	b.write("/etc/resolv.conf", corporateConf)
	b.write("/etc/nsswitch.conf", "hosts: files dns\n")
	b.dnsmasq = b.start("dnsmasq", "--no-daemon", "--no-resolv", "--no-hosts", "--listen-address=10.99.0.53", "--bind-interfaces",
		"--address=/example.com/192.0.2.7", "--local=/corp.example/", "--local=/local/", "--local=/consul/",
		"--host-record=wiki.corp.local,10.7.0.1", "--host-record=nas,10.7.0.3",
		"--host-record=ns.corp.example,10.99.0.53", "--host-record=www.corp.example,10.7.0.4",
		"--host-record=metadata.google.internal,169.254.7.7")
	b.startAgent()
	defer b.kill(&b.dnsmasq)
	defer b.kill(&b.agent)
	if os.Getenv("BERTH_TEST_CONTAINERS") != "" {
		b.containers(t)
		b.oneHost(t, string(oneHost))
		return
	}
	if owner != "" {
		b.owner(t, owner, string(script))
		return
	}
	for i, x := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"works and goes back with the agent dead", b.andBack},
		{"an agent that cannot start forwards names", b.cannotStart},
		{"a lost query goes to berth again", b.lostQuery},
		{"bind mount is written in place", b.bindMount},
		{"not confirmed", b.notConfirmed},
		{"rolled back", b.rolledBack},
		{"names of the site", b.siteNames},
		{"a lost name rolls back", b.lostName},
		{"docker", b.docker},
		{"musl", b.musl},
		{"dhclient", b.dhclient},
		{"without getent", b.withoutGetent},
		{"read-only", b.readOnly},
		{"not root", b.notRoot},
		{"in the place of dnsmasq", b.replacesDnsmasq},
		{"port held", b.portHeld},
		{"on a terminal", b.briefInstall},
	} {
		if fmt.Sprint(i%hostParts) == os.Getenv("BERTH_TEST_PART") {
			t.Run(x.name, x.run)
		}
	}
}

// enter makes the root a writable copy that ends with the namespace.
func (b *hostBench) enter(dir string) {
	b.t.Helper()
	ov := filepath.Join(dir, "overlay")
	must := func(err error) { b.t.Helper(); testutil.NoError(b.t, err) }
	must(unix.Mount("", "/", "", unix.MS_PRIVATE|unix.MS_REC, ""))
	must(os.MkdirAll(ov, 0o755))
	must(unix.Mount("tmpfs", ov, "tmpfs", 0, ""))
	for _, d := range []string{"u", "w", "m"} {
		must(os.Mkdir(filepath.Join(ov, d), 0o755))
	}
	root := filepath.Join(ov, "m")
	if err := unix.Mount("overlay", root, "overlay", 0, fmt.Sprintf("lowerdir=/,upperdir=%s/u,workdir=%s/w", ov, ov)); err != nil {
		unavailable(b.t, "no overlay file system here:", err)
	}
	for _, d := range []string{"/proc", "/dev", "/sys"} {
		must(unix.Mount(d, root+d, "", unix.MS_BIND|unix.MS_REC, ""))
	}
	must(unix.Mount("tmpfs", root+"/run", "tmpfs", 0, ""))
	must(copyProgram(filepath.Join(dir, "berth"), root+b.berth))
	// On a machine with systemd-resolved this is a link to resolvectl, which would hide the program under test.
	must(os.RemoveAll(root + "/usr/sbin/resolvconf"))
	for _, from := range filepath.SplitList(os.Getenv("BERTH_TEST_PACKAGES")) {
		b.sh(fmt.Sprintf("tar -C %q -c . | tar -C %q -x --keep-directory-symlink --skip-old-files",
			from, root))
	}
	if bin := os.Getenv("BERTH_TEST_CONTAINERS"); bin != "" { // it may be on another file system
		engine := filepath.Dir(bin)
		must(os.MkdirAll(root+engine, 0o755))
		must(unix.Mount(engine, root+engine, "", unix.MS_BIND, ""))
	}
	must(os.Chdir(root))
	must(unix.PivotRoot(".", ".")) // runc does not work in a chroot
	must(unix.Unmount(".", unix.MNT_DETACH))
	must(os.Chdir("/"))
	must(os.RemoveAll("/etc/docker"))
	b.sh("ip link set lo up && ip addr add 10.99.0.53/32 dev lo")
	_ = os.RemoveAll("/var/lib/berth")
	_ = os.Remove("/etc/resolv.conf")
}

func (b *hostBench) write(name, text string) {
	testutil.NoError(b.t, os.MkdirAll(filepath.Dir(name), 0o755))
	testutil.NoError(b.t, os.WriteFile(name, []byte(text), 0o644))
}

func (b *hostBench) start(argv ...string) *testagent.Process {
	b.t.Helper()
	p := testagent.NewProcess(b.t, os.Environ(), argv...) // the resolver and the engine are those of the namespace
	p.StopSignal = syscall.SIGKILL
	p.Start()
	return p
}

func (b *hostBench) kill(p **testagent.Process) {
	if *p != nil {
		(*p).Stop(syscall.SIGKILL)
	}
}

// startAgent runs an agent with a service called web until it answers on port 53.
func (b *hostBench) startAgent() {
	b.t.Helper()
	b.startAgentUntil("web.service.consul")
}

func (b *hostBench) startAgentUntil(name string) {
	b.t.Helper()
	b.write("/tmp/berth.yaml", "services:\n  - name: web\n    address: 10.1.2.3\n    port: 80\n"+
		"  - {name: www, address: 10.1.2.4}\nregistrator:\n  enabled: false\n"+
		"performance: {leave_drain_time: 10ms}\n"+b.config)
	b.agent = b.start(b.berth, "agent", "-server", "-bootstrap-expect=1", "-data-dir=/tmp/berth-data", "-bind=127.0.0.1", "-config-file=/tmp/berth.yaml")
	testutil.Eventually(b.t, 20*time.Second, 50*time.Millisecond, func() error {
		out, err := exec.Command(b.berth, "resolve", "-dns-addr=127.0.0.1:53", name, "A").CombinedOutput()
		if err != nil {
			return errors.New(string(out))
		}
		return nil
	})
}

func (b *hostBench) sh(line string) string {
	b.t.Helper()
	out, err := exec.Command("sh", "-c", line).CombinedOutput()
	if err != nil {
		b.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// host runs `berth host ...` and wants a status and texts in its output.
func (b *hostBench) host(t *testing.T, status int, args string, want ...string) {
	t.Helper()
	cmd := exec.Command(b.berth, append([]string{"host"}, strings.Fields(args)...)...)
	out, _ := cmd.CombinedOutput()
	t.Logf("$ berth host %s\n%s", args, out)
	if got := cmd.ProcessState.ExitCode(); got != status {
		t.Fatalf("berth host %s: status %d, want %d", args, got, status)
	}
	for _, w := range want {
		if !strings.Contains(string(out), w) {
			t.Fatalf("berth host %s does not say %q", args, w)
		}
	}
}

// resolves wants getaddrinfo to find name at addr; "" is nowhere.
func (b *hostBench) resolves(t *testing.T, name, addr string) {
	t.Helper()
	out, _ := exec.Command("getent", "ahosts", name).Output()
	if addr == "" && len(out) > 0 || !strings.HasPrefix(string(out), addr) {
		t.Fatalf("getent ahosts %s: %q, want %q", name, out, addr)
	}
}

func (b *hostBench) file(t *testing.T, name, want string) {
	t.Helper()
	data, err := os.ReadFile(name)
	testutil.NoError(t, err)
	testutil.Equal(t, string(data), want)
}

func (b *hostBench) andBack(t *testing.T) {
	b.resolves(t, "web", "")
	b.host(t, 0, "install --yes", "getaddrinfo web: 10.1.2.3", "getaddrinfo example.com.: 192.0.2.7", "Installed")
	b.resolves(t, "web", "10.1.2.3")
	b.resolves(t, "example.com", "192.0.2.7")
	b.host(t, 0, "status", "udp 127.0.0.1:53          berth (pid", "Upstreams of berth, from /var/lib/berth/host-upstreams.conf")
	b.host(t, 0, "doctor", "[ok  ] installed in mode resolvconf-file")
	b.kill(&b.agent)
	b.resolves(t, "web", "")
	b.resolves(t, "example.com", "192.0.2.7") // the former server stands behind berth
	b.host(t, 1, "doctor", "[FAIL] no answer from berth")
	b.startAgent() // reads its upstreams from where install left them
	b.resolves(t, "example.com", "192.0.2.7")
	b.kill(&b.agent)
	b.sh("ip link set lo down") // and no network
	b.host(t, 0, "uninstall", "restored /etc/resolv.conf")
	b.sh("ip link set lo up; ip addr replace 10.99.0.53/32 dev lo")
	b.file(t, "/etc/resolv.conf", corporateConf)
	b.startAgent()
	b.resolves(t, "example.com", "192.0.2.7")
}

// cannotStart: berth is the containers' only resolver, so an agent that fails at every start forwards names in between.
func (b *hostBench) cannotStart(t *testing.T) {
	b.host(t, 0, "install --yes")
	b.kill(&b.agent)
	id, err := os.ReadFile("/tmp/berth-data/node-id")
	testutil.NoError(t, err)
	b.write("/tmp/berth-data/node-id", "damaged")
	b.startAgentUntil("example.com")
	<-b.agent.Done
	testutil.Equal(t, b.agent.Cmd.ProcessState.ExitCode(), 1)
	b.write("/tmp/berth-data/node-id", string(id))
	b.startAgent()
	b.host(t, 0, "uninstall")
}

// lostQuery loses one, as a crash of the agent does. The former server then denies the name.
func (b *hostBench) lostQuery(t *testing.T) {
	b.host(t, 0, "install --yes")
	defer b.host(t, 0, "uninstall")
	for _, name := range []string{"web.service.consul", "web"} {
		b.sh("iptables -A INPUT -d 127.0.0.1 -p udp --dport 53 -m limit --limit 1/day --limit-burst 1 -j DROP")
		if out, _ := exec.Command("getent", "ahostsv4", name).Output(); !strings.HasPrefix(string(out), "10.1.2.3 ") {
			t.Errorf("%s leads to %q", name, out)
		}
		b.sh("iptables -vS INPUT | grep -e '-c 1 .*DROP' && iptables -F INPUT")
	}
}

func (b *hostBench) bindMount(t *testing.T) {
	b.write("/tmp/private", corporateConf)
	testutil.NoError(t, unix.Mount("/tmp/private", "/etc/resolv.conf", "", unix.MS_BIND, ""))
	b.host(t, 0, "install --yes --search none", "Installed")
	b.file(t, "/tmp/private", "# Written by `berth host install`. `berth host uninstall` puts the former file back.\n"+
		"nameserver 127.0.0.1\nnameserver 10.99.0.53\nsearch corp.example\noptions timeout:2 attempts:2 edns0\n")
	b.resolves(t, "web", "10.1.2.3") // berth answers the single label itself
	b.host(t, 0, "uninstall")
	b.file(t, "/tmp/private", corporateConf)
	testutil.NoError(t, unix.Unmount("/etc/resolv.conf", 0))
}

func (b *hostBench) notConfirmed(t *testing.T) {
	b.host(t, 1, "install --yes --confirm 1", "not confirmed within 1s", "everything is as before")
	b.file(t, "/etc/resolv.conf", corporateConf)

	// The output's reader ends at the prompt, as with a broken connection.
	b.sh(b.berth + " host install --yes --confirm 1 | grep -q 'or this is undone'")
	b.file(t, "/etc/resolv.conf", corporateConf)
}

func (b *hostBench) rolledBack(t *testing.T) {
	b.write("/etc/nsswitch.conf", "hosts: files\n")
	b.host(t, 1, "install --yes", "[FAIL] getaddrinfo", "everything is as before")
	b.write("/etc/nsswitch.conf", "hosts: files dns\n")
	b.file(t, "/etc/resolv.conf", corporateConf)
}

func (b *hostBench) docker(t *testing.T) {
	const conf = "{\n    \"live-restore\": true\n}\n"
	b.write("/etc/docker/daemon.json", conf)
	if out, err := exec.Command("sh", "-c", "ip link add docker0 type bridge && ip addr add 172.17.0.1/16 dev docker0 && ip link set docker0 up").CombinedOutput(); err != nil {
		t.Skipf("no bridges here: %v %s", err, out)
	}
	b.kill(&b.agent)
	b.startAgent()
	b.host(t, 0, "install --yes --docker", "berth at 172.17.0.1:53", "at its next start")
	b.file(t, "/etc/docker/daemon.json", "{\n    \"live-restore\": true,\n    \"dns\": [\n        \"172.17.0.1\"\n    ]\n}\n")
	b.host(t, 0, "doctor", "names berth at 172.17.0.1, but no dockerd was seen")
	b.host(t, 0, "install --yes", "installed already")
	b.host(t, 0, "uninstall")
	b.file(t, "/etc/docker/daemon.json", conf)
	b.host(t, 0, "uninstall", "Nothing to undo")
	b.host(t, 0, "install --yes --no-docker", "containers do not ask berth")
	b.file(t, "/etc/docker/daemon.json", conf)
	b.host(t, 0, "uninstall")
	b.sh("ip link del docker0")
	testutil.NoError(t, os.Remove("/etc/docker/daemon.json"))
}

// dhclient: a new lease goes to berth and leaves resolv.conf alone.
func (b *hostBench) dhclient(t *testing.T) {
	testutil.NoError(t, os.MkdirAll("/etc/dhcp/dhclient-enter-hooks.d", 0o755))
	b.host(t, 0, "install --yes")
	before, _ := os.ReadFile("/etc/resolv.conf")
	b.sh(`make_resolv_conf() { echo nameserver 9.9.9.9 >/etc/resolv.conf; }
		. /etc/dhcp/dhclient-enter-hooks.d/zz-berth
		interface=eth0 new_domain_name_servers="10.99.0.54 10.99.0.53"; make_resolv_conf`)
	b.file(t, "/etc/resolv.conf", string(before))
	b.host(t, 0, "status", "host-upstreams.conf unless recursors are configured:\n  10.99.0.54\n  10.99.0.53\n")
	b.host(t, 0, "uninstall", "removed /etc/dhcp/dhclient-enter-hooks.d/zz-berth")
	b.file(t, "/etc/resolv.conf", "nameserver 10.99.0.54\nnameserver 10.99.0.53\n")
	b.write("/etc/resolv.conf", corporateConf)
}

func (b *hostBench) withoutGetent(t *testing.T) {
	getent, err := exec.LookPath("getent")
	testutil.NoError(t, err)
	testutil.NoError(t, os.Rename(getent, getent+".away"))
	defer func() { testutil.NoError(t, os.Rename(getent+".away", getent)) }()
	// berth now starts itself for each lookup, within the 2 s that one may take. So it must not queue for a CPU.
	if out := b.sh("nice -n -20 berth host install --yes"); !strings.Contains(out, "getaddrinfo web: 10.1.2.3") {
		t.Errorf("install has not looked up web:\n%s", out)
	}
	b.host(t, 0, "uninstall")
}

func (b *hostBench) readOnly(t *testing.T) {
	testutil.NoError(t, unix.Mount("/etc", "/etc", "", unix.MS_BIND, ""))
	testutil.NoError(t, unix.Mount("", "/etc", "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""))
	b.host(t, 1, "install --yes", "read-only", "--mode print")
	testutil.NoError(t, unix.Unmount("/etc", 0))
	b.file(t, "/etc/resolv.conf", corporateConf)
}

func (b *hostBench) notRoot(t *testing.T) {
	testutil.NoError(t, os.MkdirAll("/opt/test", 0o755))
	b.sh("cp " + b.berth + " /opt/test/berth && chmod 755 /opt/test/berth")
	cmd := exec.Command("/opt/test/berth", "host", "install", "--yes")
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 12345, Gid: 12345}}
	out, err := cmd.CombinedOutput()
	if err == nil || !strings.Contains(string(out), "sudo berth host install") {
		t.Fatalf("%v\n%s", err, out)
	}
}

func (b *hostBench) portHeld(t *testing.T) {
	b.kill(&b.agent)
	const name, shown = "dns\x1b[2Jmasq", `dns\x1b[2Jmasq (pid` // any process may call itself so
	program, err := exec.LookPath("dnsmasq")
	testutil.NoError(t, err)
	testutil.NoError(t, os.Symlink(program, "/tmp/"+name))
	other := b.start("/tmp/"+name, "--no-daemon", "--no-resolv", "--listen-address=127.0.0.1", "--bind-interfaces")
	defer b.kill(&other)
	testutil.Eventually(t, 5*time.Second, 50*time.Millisecond, func() error {
		out, _ := exec.Command(b.berth, "host", "status").Output()
		if !strings.Contains(string(out), "udp 127.0.0.1:53          "+shown) {
			return errors.New(string(out))
		}
		return nil
	})
	b.host(t, 1, "install --yes", "127.0.0.1:53 is held by "+shown, "8600")
	b.file(t, "/etc/resolv.conf", corporateConf)
}

// musl resolves as programs of Alpine do.
func (b *hostBench) musl(t *testing.T) {
	if _, err := exec.LookPath("musl-gcc"); err != nil {
		t.Skip(err)
	}
	b.write("/tmp/look.c", `#include <netdb.h>
#include <stdio.h>
#include <arpa/inet.h>
int main(int n, char **v) {
	struct addrinfo *a, hint = { .ai_family = AF_INET, .ai_socktype = SOCK_STREAM };
	int e = getaddrinfo(v[1], 0, &hint, &a);
	if (e) { puts(gai_strerror(e)); return 1; }
	puts(inet_ntoa(((struct sockaddr_in *)a->ai_addr)->sin_addr));
	return 0;
}
`)
	b.sh("musl-gcc -static -o /tmp/look /tmp/look.c")
	for _, search := range []string{"first", "none"} {
		b.host(t, 0, "install --yes --no-fallback --search "+search)
		testutil.Equal(t, b.sh("/tmp/look web"), "10.1.2.3\n")
		testutil.Equal(t, b.sh("/tmp/look example.com"), "192.0.2.7\n")
		b.host(t, 0, "uninstall")
	}
}

// briefInstall runs `berth host install` on a terminal, in the namespaces of TestHost_InNamespace.
func (b *hostBench) briefInstall(t *testing.T) {
	install := func(flags string) string {
		defer b.sh(b.berth + " host uninstall")
		return onTerminal(t, "host install -no-docker "+flags, noColour)
	}
	brief := install("-yes")
	mustShow(t, brief, "Wrote /etc/resolv.conf", "berth is the resolver of this host.")
	if strings.Contains(brief, "[ok  ]") || strings.Contains(brief, "Plan") {
		t.Errorf("details without -verbose:\n%s", brief)
	}
	mustShow(t, install("-yes -verbose"), "[ok ] TCP", "+nameserver 127.0.0.1", "Installed, mode resolvconf-file.")
	mustShow(t, install(""), "+nameserver 127.0.0.1", "Apply?", "you did not agree")
	mustShow(t, install("-yes -compare none.corp.example"), "[ok ] TCP", "+nameserver 127.0.0.1", "Rolling back", "Error:")
}
