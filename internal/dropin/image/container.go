package image

import (
	"os"
	"regexp"
)

// hostsMount matches the line of /proc/self/mountinfo for the /etc/hosts that Docker or Podman keeps for a container.
var hostsMount = regexp.MustCompile(`(?m)^\S+ \S+ \S+ \S*/([0-9a-f]{64})(?:/userdata)?/hosts /etc/hosts `)

// ContainerID returns the ID of the container whose network this process is in, whatever its image; "" on a host. A
// container that joins the network of another one gets that one's /etc/hosts.
func ContainerID() string {
	table, _ := os.ReadFile("/proc/self/mountinfo") // without it nothing is known
	return containerID(string(table))
}

func containerID(mountinfo string) string {
	if m := hostsMount.FindStringSubmatch(mountinfo); m != nil {
		return m[1]
	}
	return ""
}
