//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// machine is a host with a network, /etc, /run, /var/lib and /var/backups of its own, on which agents run
// with their default addresses and ports.
type machine struct {
	t     *testing.T
	netns string
	enter []string // arguments of nsenter
	env   []string
	data  string
}

// newMachine has the interface eth0 with one address.
func newMachine(t *testing.T, prefix string) *machine {
	t.Helper()
	m := &machine{t: t, netns: dockertest.Netns(t), data: t.TempDir()}
	m.env = append(os.Environ(), "DOCKER_HOST=unix:///run/none.sock", "BERTH="+berthBin(t))
	holder := startProcess(t, m.env, "nsenter", "--net=/run/netns/"+m.netns, "unshare", "-m",
		"sh", "-ec", `cp /etc/passwd /etc/group "$0"; echo nameserver 127.0.0.9 >"$0/resolv.conf"
		mount -t tmpfs tmpfs /run; mount -t tmpfs tmpfs /var/lib; mount --bind "$0" /etc
		mount -t tmpfs tmpfs /var/backups
		echo mounts-ready; exec sleep infinity`, t.TempDir())
	m.awaitLog(holder, "mounts-ready")
	m.enter = []string{"-m", "-n", "-t", fmt.Sprint(holder.Cmd.Process.Pid)}
	m.link("eth0", prefix)
	return m
}

// link adds an interface with a carrier.
func (m *machine) link(name, prefix string) {
	m.t.Helper()
	m.sh(fmt.Sprintf(`ip link add %s type veth peer name %[1]sp; ip link set %[1]sp addrgenmode none up
		ip link set %[1]s addrgenmode none up; ip addr add %s dev %[1]s`, name, prefix))
}

func (m *machine) try(script string) (string, error) {
	shell := []string{"sh", "-ec", `berth() { "$BERTH" "$@"; }; ` + script}
	cmd := exec.Command("nsenter", slices.Concat(m.enter, shell)...)
	cmd.Env = m.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return string(out), err
}

func (m *machine) sh(script string) string {
	m.t.Helper()
	out, err := m.try(script)
	testutil.NoError(m.t, err)
	return out
}

// await repeats a script until it succeeds and its output matches.
func (m *machine) await(script, pattern string) {
	m.t.Helper()
	testutil.Eventually(m.t, soon, 250*time.Millisecond, func() error {
		out, err := m.try(script)
		if err == nil && !regexp.MustCompile(pattern).MatchString(out) {
			err = fmt.Errorf("%s: no %q in\n%s", script, pattern, out)
		}
		return err
	})
}

func (m *machine) awaitLog(p *process, text string) {
	m.t.Helper()
	testutil.Eventually(m.t, soon, 20*time.Millisecond, func() error {
		if !strings.Contains(p.Log.String(), text) {
			return fmt.Errorf("no %q in the log", text)
		}
		return nil
	})
}

func (m *machine) start(args ...string) *process {
	m.t.Helper()
	return startProcess(m.t, m.env, "nsenter", slices.Concat(m.enter, args)...)
}

// server is the command line of a single server.
func (m *machine) server(program string, args ...string) []string {
	return append([]string{program, "agent", "-server", "-bootstrap", "-node", "one",
		"-data-dir", m.data}, args...)
}

func (m *machine) startServer(args ...string) *process {
	m.t.Helper()
	p := m.start(m.server(berthBin(m.t), args...)...)
	m.await("berth health", "healthy")
	return p
}

// answersAt waits until berth answers DNS at each ip:port.
func (m *machine) answersAt(addrs ...string) {
	m.t.Helper()
	for _, addr := range addrs {
		m.await("berth resolve -dns-addr '"+addr+"' 0a000001.addr.consul", `10\.0\.0\.1`)
	}
}

// dnsmasq starts a dnsmasq that knows www.corp.example, and waits until it answers at addr.
func (m *machine) dnsmasq(addr string, args ...string) *process {
	m.t.Helper()
	site := newDNSSite(m.t)
	program := []string{site.root + "/usr/sbin/dnsmasq", "-k", "-C", "/dev/null", "-u", "root",
		"-g", "root", "-R", "-h", "-x", "", "--local=/example/",
		"--host-record=www.corp.example,192.0.2.1"}
	p := startProcess(m.t, site.env, "nsenter", slices.Concat(m.enter, program, args)...)
	m.await("berth resolve -dns-addr "+addr+" www.corp.example", `192\.0\.2\.1`)
	return p
}
