//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// labelHost is a network namespace with a link to a LAN, on which there is one other host.
type labelHost struct{ netns, peer string }

func newLabelHost(t *testing.T) labelHost {
	t.Helper()
	h := labelHost{dockertest.Netns(t), dockertest.Netns(t)}
	h.ip(t, "link add eth0 type veth peer name eth0 netns "+h.peer)
	for i, on := range []labelHost{h, h.other()} {
		on.ip(t, fmt.Sprintf("addr add 10.77.0.%d/24 dev eth0", i+1))
		on.ip(t, fmt.Sprintf("addr add fd77::%d/64 dev eth0 nodad", i+1))
		on.ip(t, "link set eth0 up")
	}
	return h
}

func (h labelHost) other() labelHost { return labelHost{h.peer, h.netns} }

func (h labelHost) enter(args ...string) []string {
	return append([]string{"--net=/run/netns/" + h.netns}, args...)
}

func (h labelHost) exec(args ...string) (string, error) {
	out, err := exec.Command("nsenter", h.enter(args...)...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%v: %w: %s", args, err, out)
	}
	return string(out), err
}

func (h labelHost) ip(t *testing.T, args string) {
	t.Helper()
	_, err := h.exec(strings.Fields("ip " + args)...)
	testutil.NoError(t, err)
}

// startAgent runs an agent with the default ports. env has further variables.
func (h labelHost) startAgent(t *testing.T, engine, bind string, env ...string) *process {
	t.Helper()
	env = append(append(os.Environ(), "DOCKER_HOST="+engine), env...)
	return startProcess(t, env, "nsenter",
		h.enter(berthBin(t), "agent", "-dev", "-node", "n", "-bind", bind, "-recursor", "10.77.0.2")...)
}

func (h labelHost) get(url string) (string, error) {
	return h.exec("curl", "-gfsS", "-m", "5", "--noproxy", "*", url)
}

func (labelHost) until(t *testing.T, f func() error) {
	t.Helper()
	testutil.Eventually(t, soon, 50*time.Millisecond, f)
}

// wantService waits until a service has exactly these instances, as "ID address:port status".
func (h labelHost) wantService(t *testing.T, name string, want ...string) {
	t.Helper()
	h.until(t, func() error {
		body, err := h.get("http://127.0.0.1:8500/v1/health/service/" + url.PathEscape(name))
		if err != nil {
			return err
		}
		var entries []struct {
			Service struct {
				ID, Address string
				Port        int
			}
			Checks []*berth.Check
		}
		testutil.NoError(t, json.Unmarshal([]byte(body), &entries))
		var got []string
		for _, e := range entries {
			addr := net.JoinHostPort(e.Service.Address, fmt.Sprint(e.Service.Port))
			got = append(got, e.Service.ID+" "+addr+" "+berth.WorstStatus(e.Checks))
		}
		if !slices.Equal(got, want) {
			return fmt.Errorf("service %s has %q, want %q", name, got, want)
		}
		return nil
	})
}

// wantOutput waits until a berth command prints text, wherever it breaks its lines.
func (h labelHost) wantOutput(t *testing.T, command, text string) {
	t.Helper()
	h.until(t, func() error {
		out, err := h.exec(append([]string{berthBin(t)}, strings.Fields(command)...)...)
		if err == nil && !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			err = fmt.Errorf("berth %s lacks %q:\n%s", command, text, out)
		}
		return err
	})
}

// wantReachable waits until the other host gets a response from addr.
func (h labelHost) wantReachable(t *testing.T, addr string) {
	t.Helper()
	h.until(t, func() error { _, err := h.other().get("http://" + addr); return err })
}
