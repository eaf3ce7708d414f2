package probe

import (
	"os"
	"path/filepath"
	"strings"

	"berth/internal/host/hostdns"
)

// InContainer reports whether the record is mounted from a host whose /etc this process cannot see.
func InContainer(h *hostdns.Host) bool {
	if !h.Exists("/.dockerenv") && !h.Exists("/run/.containerenv") {
		return false
	}
	return isMounted(h, filepath.Dir(hostdns.RecordFile))
}

// IsBlind reports whether this process has the host's record, but a container's /etc. The unit mounts the record too, on a
// host that is itself a container.
func IsBlind(h *hostdns.Host) bool { return InContainer(h) && isMounted(h, hostdns.ResolvConfPath) }

func isMounted(h *hostdns.Host, path string) bool {
	mounts, _ := os.ReadFile(h.Path("/proc/self/mounts"))
	return strings.Contains(string(mounts), " "+path+" ")
}
