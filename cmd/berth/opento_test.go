package main

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"berth/internal/problems"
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

func TestDoctor_OpenAPI(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("needs iproute2")
	}
	testutil.Offline(t, func(t *testing.T) {
		testutil.NoError(t, exec.Command("ip", "addr", "add", "10.9.0.1/24", "dev", "lo").Run())
		const root = "5f2c0c0e-8d0b-4f0e-9d55-0a4c5b1f7e21"
		const acls = "acl: {enabled: true, default_policy: %s, dry_run: %t, tokens: {initial_management: " + root + ", default: %q}}"
		for why, config := range map[string]string{
			"acl.default_policy is allow":         fmt.Sprintf(acls, "allow", false, ""),
			"ACLs are in a dry run":               fmt.Sprintf(acls, "deny", true, ""),
			"default token has write permissions": fmt.Sprintf(acls, "deny", false, root),
		} {
			a := startLiveWith(t, root, "-dev", "-client", "0.0.0.0", "-config", config)
			a.awaitProblems(problems.KindOpenAPI)
			a.run("doctor").mustSay(t, hasProblems, why)
			testutil.NoError(t, a.stop())
		}
		a := startLiveWith(t, root, "-dev", "-client", "0.0.0.0", "-config", fmt.Sprintf(acls, "deny", false, ""))
		a.awaitProblems()
		testutil.NoError(t, a.stop())

		args := []string{"-server", "-bootstrap", "-data-dir", t.TempDir(), "-bind", "10.9.0.1", "-client", "0.0.0.0"}
		a = startLiveWith(t, "", args...)
		p := a.awaitProblems(problems.KindOpenAPI)[0]
		a.run("doctor").mustSay(t, hasProblems, "ACLs are off", "berth doctor -dismiss "+p.ID)
		a.want("health")
		a.want("doctor", "-dismiss", p.ID)
		a.awaitProblems()
		testutil.NoError(t, a.stop())
		startLiveWith(t, "", args...).awaitProblems()
	})
}
