package testagent

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestMain(m *testing.M) {
	Isolate()
	m.Run()
}

// output runs a script in place of an agent. The scripts only inspect, so a broken launcher sends no packet.
func output(t *testing.T, script string) (string, Ports) {
	p, ports := New(t, "sh", "-ec", script)
	p.Start()
	<-p.Done
	return strings.TrimSpace(p.Log.String()), ports
}

func TestNew_OverridesTheMachinesSettings(t *testing.T) {
	t.Setenv("DOCKER_HOST", "unix:///inherited.sock")
	t.Setenv("BERTH_DNS_CONFIG_RESOLV_CONF", "/inherited.conf")
	t.Setenv("BERTH_PORTS_HTTP", "8500")
	got, p := output(t, `echo $DOCKER_HOST $BERTH_DNS_CONFIG_RESOLV_CONF $BERTH_BIND_ADDR \
		$BERTH_PORTS_HTTP $BERTH_PORTS_DNS $BERTH_PORTS_SERVER $BERTH_PORTS_SERF_LAN $BERTH_PORTS_SERF_WAN`)
	testutil.Equal(t, got, fmt.Sprint("unix:///nonexistent/no-engine.sock /nonexistent/resolv.conf 127.0.0.1 ",
		p.HTTP, p.DNS, p.Server, p.LAN, p.WAN))
}

func TestIsolate_LeavesOnlyLoopback(t *testing.T) {
	parent := fmt.Sprintf("/proc/%d/ns/net", os.Getppid())
	probe := exec.Command("unshare", "-n", "ip", "link", "set", "lo", "up")
	if err := probe.Run(); err != nil {
		t.Skipf("no network namespace can be made here, run as root: %v", err)
	}
	linksAndRoutes, _ := output(t, "ip -o link show up | cut -d: -f2; ip route")
	testutil.Equal(t, linksAndRoutes, "lo")

	outside, err := os.Readlink(parent)
	testutil.NoError(t, err)
	if inside, _ := output(t, "readlink /proc/self/ns/net"); inside == outside {
		t.Error("the agent has the network of the machine")
	}
}

func TestProcess_RestartsAndStopsWithTheTest(t *testing.T) {
	var p *Process
	t.Run("owner", func(t *testing.T) {
		p = NewProcess(t, nil, "sh", "-c", "echo up; exec sleep 1000")
		for _, log := range []string{"up\n", "up\nup\n"} {
			p.Stop(syscall.SIGKILL)
			p.Start()
			p.Await(func() error {
				if p.Log.String() != log {
					return errors.New("not up")
				}
				return nil
			})
		}
	})
	testutil.Equal(t, p.Cmd.ProcessState.String(), "signal: terminated")
}

// recorder keeps errors instead of failing the test.
type recorder struct {
	testing.TB
	errors []string
}

func (r *recorder) Errorf(format string, args ...any) {
	r.errors = append(r.errors, fmt.Sprintf(format, args...))
}

func TestProcess_RaceReportFailsTheTest(t *testing.T) {
	var r recorder
	t.Run("owner", func(t *testing.T) {
		r.TB = t
		p := NewProcess(&r, nil, "sh", "-c", `printf 'WARNING: DATA RACE\nWrite at %s' 0x1 >&2`)
		p.Start()
		<-p.Done
	})
	if !slices.ContainsFunc(r.errors, func(text string) bool { return strings.Contains(text, "Write at 0x1") }) {
		t.Errorf("the report is not among the errors %q", r.errors)
	}
}
