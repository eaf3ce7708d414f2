package hostdns

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// inContainer reports whether the record is mounted from a host whose /etc this process cannot see.
func (h *Host) inContainer() bool {
	if !h.exists("/.dockerenv") && !h.exists("/run/.containerenv") {
		return false
	}
	return h.isMounted(filepath.Dir(stateFile))
}

// isBlind reports whether this process has the host's record, but a container's /etc. The unit mounts the record too, on a
// host that is itself a container.
func (h *Host) isBlind() bool { return h.inContainer() && h.isMounted(resolvConf) }

func (h *Host) isMounted(path string) bool {
	mounts, _ := os.ReadFile(h.path("/proc/self/mounts"))
	return strings.Contains(string(mounts), " "+path+" ")
}

// MissingUpstreams reports an upstreams file that links to a file which this process cannot see.
func MissingUpstreams(configured string) error {
	target, err := os.Readlink(upstreamsFile)
	if err != nil || UpstreamsFile(configured) != resolvConf {
		return nil
	}
	return errors.New("the host's upstreams are in " + target + ", which is missing: mount " +
		filepath.Dir(target) + " into the agent's container, or set recursors")
}
