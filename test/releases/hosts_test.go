//go:build releases

package releases

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/testagent"
	"berth/internal/testkit/testutil"
)

// host has its own network, processes, /etc, /run, /var/lib and /var/backups, for the commands that change a machine.
type host struct {
	*player
	pid int // of a process in all its namespaces but that of processes
}

var unshareHost = []string{"unshare", "--mount", "--net", "--uts", "--pid", "--kill-child", "--mount-proc"}

func requireHosts(t *testing.T) {
	out, err := exec.Command(unshareHost[0], append(unshareHost[1:], "true")...).CombinedOutput()
	stop := t.Skipf
	if os.Getenv("CI") == "true" {
		stop = t.Fatalf
	}
	if err != nil {
		stop("hosts need namespaces, run as root: %v: %s", err, out)
	}
}

// host returns the host of a name. A new one has the package's configuration, and no agent runs yet. The first has
// the address 10.9.0.1 and the switch of all.
func (p *player) host(name string) *host {
	if h := p.hosts[name]; h != nil {
		return h
	}
	boot := exec.Command(unshareHost[0], append(unshareHost[1:], absolute(p.t, "testdata/bin/boot-host"), name,
		absolute(p.t, root+"/packaging/berth.yaml"))...)
	boot.Dir, boot.SysProcAttr = p.dir, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	process := testagent.NewProcess(p.t, nil)
	process.StopSignal = syscall.SIGKILL
	testutil.NoError(p.t, process.StartCommand(boot))
	process.Await(func() error {
		if log := process.Log.String(); !strings.Contains(log, "booted") {
			return fmt.Errorf("%s has not booted: %s", name, log)
		}
		return nil
	})
	h := &host{p, boot.Process.Pid}
	p.hosts[name] = h
	if p.hub == nil {
		p.hub = h
		testutil.NoError(p.t, os.WriteFile(p.dir+"/systemctl", []byte(testagent.Systemctl), 0o755))
		h.must("ip link add hub arp off up type bridge")
	}
	output(p.t, exec.Command("nsenter", "--net", "--target", fmt.Sprint(p.hub.pid), "ip", "link", "add", "to-"+name,
		"up", "master", "hub", "type", "veth", "peer", "name", "eth0", "netns", fmt.Sprint(h.pid)))
	h.must(fmt.Sprintf("ip address add 10.9.0.%d/24 dev eth0 && ip link set eth0 up", len(p.hosts)))
	return h
}

func (h *host) shell(command string) facts {
	return h.run("BERTH="+h.binary, "nsenter", "--target", fmt.Sprint(h.pid), "--mount", "--net", "--uts",
		fmt.Sprintf("--pid=/proc/%d/ns/pid_for_children", h.pid), "env", "--chdir", h.dir, "sh", "-c", command)
}

func (h *host) must(command string) {
	if result := h.shell("exec 2>&1; " + command); !result["exit 0"] {
		h.t.Fatalf("%s: %v", command, result)
	}
}
