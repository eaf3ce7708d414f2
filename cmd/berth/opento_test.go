package main

import (
	"errors"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// The addresses appear after the agent has started. All clients are addresses of the test's own namespace.
func TestOpenTo(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("needs iproute2")
	}
	testutil.Offline(t, func(t *testing.T) {
		ip := func(commands ...string) {
			cmd := exec.Command("ip", "-batch", "-")
			cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		}
		get := func(from, to, path string) error {
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
			c := http.Client{Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}}
			resp, err := c.Get("http://" + to + ":18500" + path)
			if err == nil && resp.Body.Close() == nil && resp.StatusCode != http.StatusOK {
				return errors.New(resp.Status)
			}
			return err
		}
		serves := func(from, to, path string) {
			t.Helper()
			testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error { return get(from, to, path) })
		}
		const api = "/v1/status/leader"
		const host, neighbour, public, container = "10.9.0.1", "10.9.0.2", "192.0.2.2", "172.17.0.2"
		ip("link add br-lan up type bridge", "addr add "+host+"/24 dev br-lan", "addr add "+neighbour+" dev lo",
			"addr add "+public+" dev lo", "addr add "+container+" dev lo")

		a := startLive(t, "-bind", host, "-config", "http_config: {open_to: [containers]}")
		for _, bridge := range []string{"docker0", "br-0123456789ab"} {
			ip("link add "+bridge+" up type bridge", "addr add 172.17.0.1/16 dev "+bridge)
			serves(container, "172.17.0.1", api)
			if get(neighbour, "172.17.0.1", api) == nil || get(neighbour, host, api) == nil {
				t.Error("the LAN is served")
			}
			ip("link del " + bridge)
		}
		testutil.NoError(t, a.stop())

		a = startLiveWith(t, "", "-server", "-bootstrap", "-data-dir", t.TempDir(), "-bind", host,
			"-config", "http_config: {open_to: [lan]}")
		serves(neighbour, host, api)
		serves(neighbour, host, "/ui/")
		if get(public, host, api) == nil {
			t.Error("a public address is served")
		}
		testutil.Equal(t, a.want("ui"), "http://"+host+":18500/ui/\n")
	})
}
