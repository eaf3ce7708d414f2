package image

import (
	"crypto/sha256"
	"fmt"
	"os"
)

// HealthSocket returns the address at which the agent or registrator of this container answers
// `berth health`, whatever its ports and TLS settings are. It is "" outside the images.
//
// The socket is abstract, because the container may have no writable directory. Containers can
// share a network namespace, so the name includes the mount namespace. It also includes the
// variables that select an agent: whoever sets another value wants to ask that agent.
func (m *Image) HealthSocket() string {
	if m == nil {
		return ""
	}
	namespace, err := os.Readlink("/proc/self/ns/mnt")
	if err != nil {
		return ""
	}
	key := fmt.Appendln(nil, namespace, m.getenv("BERTH_HTTP_ADDR"), m.getenv("CONSUL_HTTP_ADDR"))
	return fmt.Sprintf("@berth-health-%.8x", sha256.Sum256(key))
}
