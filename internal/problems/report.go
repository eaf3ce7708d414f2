package problems

import (
	"fmt"
	"time"

	"berth"
)

// Report is what only a host's own agent knows. The leader gets a copy.
type Report struct {
	Problems []Problem // complete but for Datacenter, and Since where it is not known
	Crashes  []Crash
	Labelled []string       // services that containers have named by a label
	Implicit []Unlabelled   // instances with a default name
	NoUDP    map[string]int // by member: recent gossip probes that only TCP has answered
	// Unreachable has the members that gossip has as alive, and that have long accepted no connection.
	Unreachable []string       `json:",omitempty"`
	Bridges     *berth.Bridges `json:",omitempty"`
	// Silence is how long the agent has not answered. The leader sets it.
	Silence time.Duration `json:"-"`

	// noSignOfLife is set while the report is overdue, unless the host has accepted a connection of the leader since.
	noSignOfLife bool
}

// Unlabelled is a container that is registered under a default name.
type Unlabelled struct {
	Service   string
	Container string
	Hides     string `json:",omitempty"` // a name in a search domain that has the same first label
}

// Crash is the end of a service's container that nobody asked for, or its failed start. It is
// stored in docker.json.
type Crash struct {
	ContainerID string
	Container   string
	Services    []string
	ExitCode    int
	OOM         bool      `json:",omitempty"`
	Since       time.Time // of the first crash
	Last        time.Time
	Count       int
	Running     bool `json:",omitempty"` // a restart policy has started it again
	AutoRemove  bool `json:",omitempty"` // the engine removes it, and so an operator cannot

	StartError    string   `json:",omitempty"` // why the engine could not start it
	Dismissed     bool     `json:",omitempty"` // a failed start that is no longer listed
	NotReplacedBy []string `json:",omitempty"` // IDs and names of containers that replace another
}

// ID is that of the crash's problem.
func (c *Crash) ID(node string) string { return KindCrash.id(node, c.ContainerID) }

// IsCleanExit covers success, SIGINT and SIGTERM: those signals come from people and supervisors.
func IsCleanExit(code int) bool { return code == 0 || code == 130 || code == 143 }

// Cause says how the container ended.
func (c *Crash) Cause() string {
	if c.StartError != "" {
		return "could not be started: " + excerpt(c.StartError)
	}
	if c.OOM {
		return fmt.Sprintf("was killed for lack of memory (OOM), exit code %d", c.ExitCode)
	}
	if IsCleanExit(c.ExitCode) {
		return fmt.Sprintf("exited with code %d right after each start, or before it was healthy", c.ExitCode)
	}
	return fmt.Sprintf("exited with code %d", c.ExitCode)
}

// Thresholds of a disk that is nearly full. A percentage alone would warn of large disks that
// have plenty left, and an amount alone of small ones that are empty.
const (
	lowDiskPercent = 5
	lowDiskBytes   = 5 << 30
	minDiskBytes   = 128 << 20 // two segments of raft's log
)

// Disk returns a finding if the file system of dir is nearly full.
func Disk(dir string, free, total uint64) []Finding {
	low := min(max(total/100*lowDiskPercent, minDiskBytes), lowDiskBytes, total/2)
	if free >= low {
		return nil
	}
	return KindDiskFull.If(fmt.Errorf("less than %d MiB are free in %s", low>>20, dir))
}
