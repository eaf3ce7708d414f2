package probe

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/sockets"
	plaintext "berth/internal/text/plain"
)

// systemUnit matches the control group of a system service in /proc/PID/cgroup.
var systemUnit = regexp.MustCompile(`(?m):/system\.slice/(?:\S+\.slice/)*([^/\s]+)\.service(?:/\S*)?$`)

// Holder names what has a socket, and the command that stops it for good. The socket has a visible owner.
func Holder(ctx context.Context, h *hostdns.Host, s sockets.Socket) (who, stop string) {
	p := s.Owners[0]
	cgroup, _ := os.ReadFile(h.Path(fmt.Sprintf("/proc/%d/cgroup", p.PID)))
	forContainer := p.Name == "docker-proxy" || p.Name == "dockerd"
	var running []holdingContainer
	_ = Inspect(ctx, h, "container", "-q", &running, LocalEngine) // no engine: no containers
	for _, c := range running {
		if forContainer && c.publishes(s) || c.ID != "" && strings.Contains(string(cgroup), c.ID) {
			name := plaintext.Operand(strings.TrimPrefix(c.Name, "/"))
			return "the container " + name, "docker update --restart no " + name + " && docker stop " + name
		}
	}
	unit := systemUnit.FindSubmatch(cgroup)
	switch {
	case forContainer:
		return "a container", fmt.Sprintf("docker stop $(docker ps -q --filter publish=%d/%s)", s.Addr.Port(), s.Network)
	case unit != nil:
		return OwnersOf(s), "systemctl disable --now " + plaintext.Operand(string(unit[1]))
	}
	return OwnersOf(s), fmt.Sprint("kill ", p.PID)
}

// holdingContainer is the part of `docker inspect` that ties a container to a socket of the host.
type holdingContainer struct {
	ID, Name        string
	NetworkSettings struct {
		Ports map[string][]struct{ HostIP, HostPort string } // by "53/udp"
	}
}

func (c holdingContainer) publishes(s sockets.Socket) bool {
	for port, bindings := range c.NetworkSettings.Ports {
		for _, b := range bindings {
			if strings.HasSuffix(port, "/"+s.Network) && b.HostPort == strconv.Itoa(int(s.Addr.Port())) &&
				(b.HostIP == s.Addr.Addr().String() || s.Addr.Addr().IsUnspecified()) {
				return true
			}
		}
	}
	return false
}
