//go:build e2e

package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// hostNames are the hosts that the blocks name, in the order of their first appearance.
func hostNames(list []block) []string {
	var names []string
	for _, b := range list {
		for _, name := range b.hosts {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}

// readOnHosts runs a page whose blocks name their hosts.
func readOnHosts(t *testing.T, page string, list []block) {
	t.Helper()
	shells := bootHosts(t, page, list)
	if page != "docs/reference/by-hand.md" {
		initCluster(hostNames(list), shells)
	}
	runBlocks(t, page, list, func(b block) []*shell {
		var named []*shell
		for _, name := range b.hosts {
			named = append(named, shells[name])
		}
		if len(named) == 0 && b.runsHere() {
			t.Fatalf("%s:%d: the block names no host, as others on this page do", page, b.line)
		}
		return named
	})
}

// initCluster joins the hosts as the tutorial does, and makes berth their resolver. Their engines are not restarted, so
// containers are left out.
func initCluster(names []string, shells map[string]*shell) {
	first := shells[names[0]]
	first.must("berth init", "berth init")
	token := strings.TrimSpace(first.must("a join token", "berth join-token create -quiet"))
	for _, name := range names[1:] {
		shells[name].must("joining "+name, fmt.Sprintf("berth init -join %s -server=%t", token, strings.HasPrefix(name, "server-")))
	}
	for name, sh := range shells {
		sh.must("the resolver of "+name, "berth host install -yes -no-docker")
	}
}

// bootHosts returns root's shell on each host of a page. The hosts have the addresses 10.0.0.1,
// 10.0.0.2 and so on, know each other's names, and run the agent as the package leaves it.
func bootHosts(t *testing.T, page string, list []block) map[string]*shell {
	t.Helper()
	names := hostNames(list)
	address := func(i int) string { return fmt.Sprint("10.0.0.", i+1) }
	table := "127.0.0.1 localhost\n"
	for i, name := range names {
		table += address(i) + " " + name + "\n"
	}
	hostsFile := filepath.Join(t.TempDir(), "hosts")
	testutil.NoError(t, os.WriteFile(hostsFile, []byte(table), 0o600))

	lan := dockertest.Netns(t)
	commands := withScaffold(t, page, list)
	ip(t, lan, "link add lan up type bridge")
	shells := map[string]*shell{}
	for i, name := range names {
		h := hostFor(t, commands)
		ip(t, lan, fmt.Sprintf("link add port%d up master lan type veth peer name eth0 netns %s", i, h.netns))
		ip(t, h.netns, "address add "+address(i)+"/24 dev eth0")
		ip(t, h.netns, "link set eth0 up")
		ip(t, h.netns, "route add default dev eth0")
		sh := h.boot(t, name, hostsFile)
		scaffold(t, page, sh)
		sh.must("starting "+name, fmt.Sprintf("cd %q\nsystemctl start berth >>/run/berth.log 2>&1 &", t.TempDir()))
		shells[name] = sh
	}
	for name, sh := range shells {
		sh.must("starting "+name, "wait $!")
	}
	return shells
}

// boot opens a shell with its own host name, /etc, /run and /var/lib, and installs berth there.
// The mounts end with the last process of the host.
func (h *host) boot(t *testing.T, name, hostsFile string) *shell {
	t.Helper()
	sh := newShell(t, func(string) *exec.Cmd {
		return h.command("exec unshare --mount --uts --propagation private bash --norc --noprofile")
	})
	own, err := os.Readlink("/proc/self/ns/mnt")
	testutil.NoError(t, err)
	socket := ""
	if h.engine != nil {
		socket = strings.TrimPrefix(h.engine.Host(), "unix://")
	}
	sh.must("booting "+name, fmt.Sprintf("test/docs/testdata/host/boot.sh %q %q %q %q", name, hostsFile, own, socket))
	sh.must("booting "+name, "PATH=/run/bin:$PATH; umask 022; export no_proxy='*'")
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := sh.run("tail -n 25 /run/berth.log") // an agent that never started has none
			testutil.AttachLog(t, name, log)
		}
		if h.engine == nil { // an agent that is asked to stop takes seconds to leave its cluster
			endAll(t, h.netns, syscall.SIGKILL)
		}
	})
	return sh
}

// ip runs the command ip in a network namespace.
func ip(t *testing.T, netns, args string) {
	t.Helper()
	cmd := exec.Command("ip", append([]string{"-n", netns}, strings.Fields(args)...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
}

// writeConfig writes a block to the file that the comment in its first line names.
func (s *shell) writeConfig(at, text string) {
	s.t.Helper()
	first, _, _ := strings.Cut(text, "\n")
	name, ok := strings.CutPrefix(first, "# /etc/berth/")
	if !ok || !filepath.IsLocal(name) {
		s.t.Fatalf("%s: a yaml block with hosts must begin with `# /etc/berth/FILE`", at)
	}
	s.must(at, fmt.Sprintf("cat >%q <<'END OF FILE'\n%sEND OF FILE\n", "/etc/berth/"+name, text))
}
