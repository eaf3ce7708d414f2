package probe

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/sidecar"
	plaintext "berth/internal/text/plain"
)

// rootLabel has the variable BERTH_ROOT of berth's Compose file.
const rootLabel = "berth.root"

// CheckMovedSidecar returns an error if the agent's container has directories that this host's commands do not find at
// their usual paths. An installation would leave its upstreams where the agent does not read them.
func CheckMovedSidecar(ctx context.Context, h *hostdns.Host) error {
	if sidecar.Runs(h.Path(sidecar.Socket)) {
		return nil
	}
	e, _ := InspectEngine(ctx, h) // no engine: no container
	i := slices.IndexFunc(e.Containers, func(c Container) bool { return c.State.Pid != 0 && c.Config.Labels[rootLabel] != "" })
	if i < 0 {
		return nil
	}
	var lines []string
	for _, m := range e.Containers[i].Mounts {
		if filepath.Base(m.Destination) == "berth" && !sameFile(h.Path(m.Source), h.Path(m.Destination)) {
			lines = append(lines, fmt.Sprintf("\n  mkdir -p %s && mount --bind %s %[1]s", m.Destination, plaintext.Operand(m.Source)))
		}
	}
	if slices.Sort(lines); lines == nil {
		return nil
	}
	return fmt.Errorf("BERTH_ROOT has moved the agent's directories, and this host's commands need them at their usual paths. "+
		"Run these lines, now and at each boot, and then this command again:\n%s", strings.Join(lines, ""))
}

func sameFile(a, b string) bool {
	first, _ := os.Stat(a) // a missing file is the same as no other
	second, _ := os.Stat(b)
	return os.SameFile(first, second)
}
