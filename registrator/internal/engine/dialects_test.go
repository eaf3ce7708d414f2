package engine

import (
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"

	"berth/internal/testkit/testutil"
)

// The values are those of Docker 20.10, which does not name a gateway that it has chosen.
func TestToBridge_Gateway(t *testing.T) {
	for _, c := range []struct{ subnet, ipRange, given, want string }{
		{"10.7.0.0/24", "", "", "10.7.0.1"},
		{"10.7.0.0/24", "10.7.0.0/25", "", "10.7.0.1"},
		{"10.7.0.0/24", "10.7.0.128/25", "", "10.7.0.128"},
		{"10.7.0.0/16", "10.7.5.0/24", "", "10.7.5.0"},
		{"fd00:7::/64", "fd00:7::100/120", "", "fd00:7::100"},
		{"10.7.0.0/24", "10.7.0.128/25", "10.7.0.1/24", "10.7.0.1"},
	} {
		b, _ := toBridge(network.IPAMConfig{Subnet: c.subnet, IPRange: c.ipRange, Gateway: c.given})
		testutil.Equal(t, b.Gateway.String(), c.want)
	}
}

func TestToState_Stopping(t *testing.T) {
	for _, c := range []struct {
		status        string
		running, want bool
	}{{"stopping", false, true}, {"running", false, true}, {"running", true, false}, {"exited", false, false}} {
		s := toState(&container.State{Status: c.status, Running: c.running})
		testutil.Equal(t, s.Stopping(), c.want)
	}
}

func TestRemedy_NamesNothingOfDockerToPodman(t *testing.T) {
	for cause, want := range map[error]string{
		fs.ErrPermission: "enable --now berth-podman", syscall.ECONNREFUSED: "podman.socket", fs.ErrNotExist: "podman.socket",
	} {
		got := Remedy(&os.PathError{Op: "connect", Path: podmanSocket, Err: cause})
		if !strings.Contains(got, want) || strings.Contains(got, "docker") {
			t.Errorf("%v: %q", cause, got)
		}
	}
}
