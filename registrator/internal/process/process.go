// Package process looks at the first process of a container, where the agent sees the same process IDs as the engine.
package process

import (
	"fmt"
	"os"
	"strings"
)

// InitName is the name of process 1. It changes when the agent moves into a container or may no longer see the processes
// of others, and saved process IDs then mean nothing. The ID of the namespace would also change when a system container
// boots.
func InitName() string {
	name, _ := os.ReadFile("/proc/1/comm") // "" is a name like any other
	return strings.TrimSpace(string(name))
}

// InCgroup reports whether the process belongs to the container, which proves that the engine is on this machine.
func InCgroup(pid int, id string) bool {
	group, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid)) // a process that is hidden proves nothing
	return strings.Contains(string(group), id)
}
