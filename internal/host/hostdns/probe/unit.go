package probe

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/sidecar"
)

// AgentUnit is how systemd runs the agent.
type AgentUnit struct{ Program, User, Group string }

// execPath finds the program in the property ExecStart, if a unit can have its path between quotes.
var execPath = regexp.MustCompile(`^\{ path=(/[^"'\\$%;]*) ;`)

// Supervisor returns the running unit of an agent that can have a standby, or nil. A sidecar's runs as root.
func Supervisor(ctx context.Context, h *hostdns.Host) *AgentUnit {
	u, _ := FindUnit(ctx, h) // an installation reports the reason
	return u
}

// FindUnit is Supervisor with an error if only the program stands in the way. Root runs that, here and in the units.
func FindUnit(ctx context.Context, h *hostdns.Host) (*AgentUnit, error) {
	if !h.Exists("/run/systemd/system") || !h.Runner().Has("ip") || !mayAddAddress(h) {
		return nil, nil
	}
	if sidecar.Runs(h.Path(sidecar.Socket)) {
		return sidecarUnit(h)
	}
	out, _ := h.Runner().Run(ctx, "", "systemctl", "show", "--property=ActiveState,ExecStart,User,Group", "berth.service")
	properties := map[string]string{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		properties[name] = value
	}
	path := execPath.FindStringSubmatch(properties["ExecStart"])
	if path == nil || filepath.Base(path[1]) != "berth" || properties["ActiveState"] != "active" {
		return nil, nil
	}
	if err := checkProgram(h, path[1]); err != nil {
		return nil, err
	}
	if _, err := h.Runner().Run(ctx, "", path[1], "host", "standby", "-check"); err != nil {
		return nil, nil
	}
	return &AgentUnit{path[1], properties["User"], properties["Group"]}, nil
}

// mayAddAddress reports whether systemd has CAP_NET_ADMIN, which it may lack in a container.
func mayAddAddress(h *hostdns.Host) bool {
	status, _ := os.ReadFile(h.Path("/proc/1/status")) // if it is hidden, the attempt tells
	_, rest, _ := strings.Cut(string(status), "CapBnd:")
	const capNetAdmin = 12 // package unix has it only on Linux
	var bounding uint64
	_, err := fmt.Sscanf(rest, "%x", &bounding)
	return err != nil || bounding&(1<<capNetAdmin) != 0
}
