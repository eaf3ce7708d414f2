package options

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestTemplate_FollowsTheDefaultRouteWithoutIP(t *testing.T) {
	program, err := exec.LookPath("ip")
	if err != nil {
		t.Skip("needs iproute2")
	}
	testutil.Offline(t, func(t *testing.T) {
		ip := func(lines ...string) {
			cmd := exec.Command(program, "-batch", "-")
			cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		}
		for name, address := range map[string]string{
			"docker0": "172.17.0.1/16", "lan0": "10.0.0.5/24", "lan1": "10.1.0.5/20",
			"wan0": "11.0.0.5/24", "wan1": "11.1.0.5/20",
		} {
			ip("link add "+name+" up type bridge", "address add "+address+" dev "+name)
		}
		broken := t.TempDir()
		testutil.NoError(t, os.WriteFile(filepath.Join(broken, "ip"), []byte("#!/bin/sh\nkill -9 $$\n"), 0o755))
		t.Setenv("PATH", broken)
		gives := func(pipeline, want string) {
			t.Helper()
			if got, err := (machine{}).Template("{{ " + pipeline + " }}"); got != want || (err != nil) != (want == "") {
				t.Errorf("%s: got %q, %v; want %q", pipeline, got, err, want)
			}
		}
		const ofDefault = `GetDefaultInterfaces | attr "name"`

		ip("route add unreachable default metric 900", "route add 0.0.0.0/1 via 10.1.0.1")
		gives("GetPrivateIP", "10.1.0.5")
		gives("GetPublicIP", "11.1.0.5")
		gives(ofDefault, "")

		ip("route add default dev wan1 metric 1")
		gives(ofDefault, "wan1")

		ip("route add default via 10.1.0.1 metric 200", "route add default via 10.0.0.1 metric 100")
		gives("GetPrivateIP", "10.0.0.5")
		gives(ofDefault, "lan0")
		gives(`GetPrivateInterfaces | join "name" " "`, "lan0 lan1 docker0")
		gives(`GetAllInterfaces | sort "default,type,size" | attr "address"`, "10.0.0.5")
		gives(`GetPrivateInterfaces | sort "type, -Default,+name" | join "name" " "`, "docker0 lan1 lan0")
		gives(`GetAllInterfaces | sort "colour"`, "")

		ip("route add default metric 50 nexthop via 11.0.0.1 nexthop via 11.1.0.1")
		gives("GetPublicIP", "11.0.0.5")
		gives("GetPrivateIP", "10.1.0.5")
	})
}
