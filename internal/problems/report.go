package problems

import (
	"fmt"
	"time"

	"berth"
)

// Report is what only a host's own agent knows. The leader fetches it.
type Report struct {
	Problems []Problem // complete but for Datacenter, and Since where it is not known
	Crashes  []Crash
	Labelled []string       // services that containers have named by a label
	Implicit []Unlabelled   // instances with a default name
	NoUDP    map[string]int // by member: recent gossip probes that only TCP has answered
	Bridges  *berth.Bridges `json:",omitempty"`
	// Silence is how long the agent has not answered. The leader sets it.
	Silence time.Duration `json:"-"`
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
func (c *Crash) ID(node string) string { return newID("crash", node, c.ContainerID) }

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
		return fmt.Sprintf("exited with code %d right after each start", c.ExitCode)
	}
	return fmt.Sprintf("exited with code %d", c.ExitCode)
}

// AddHost adds a problem of the host itself. There is at most one of each kind.
func (r *Report) AddHost(node, kind string, cause error) {
	text := hostTexts[kind]
	r.Problems = append(r.Problems, Problem{
		ID: newID(kind, node), Kind: kind, Severity: text.severity, Node: node,
		What: fmt.Sprintf(text.what, node), Why: excerpt(cause.Error()), Remedy: text.remedy,
	})
}

var hostTexts = map[string]struct{ severity, what, remedy string }{
	KindDockerUnreachable: {Critical, "Docker on %s is unreachable",
		"Repair what the reason names, or look at `systemctl status docker` on that host. " +
			"Until Docker answers, its containers stay registered as they were."},
	KindDockerRestart: {Warning, "Containers on %s do not ask berth yet",
		"Run `systemctl restart docker` on that host. That stops the running containers, " +
			"unless live-restore is on."},
	KindSearchDomain: {Warning, "A Compose project's names on %s can lead to another application",
		"Run `berth host install` on that host, which corrects its own installation. Then restart the containers of " +
			"Compose projects (`docker compose restart`): a container keeps its search list while it runs."},
	KindNetworksUnknown: {Warning, "The Docker networks of %s are not known",
		"Let berth on that host read /networks of Docker's API."},
	KindHostDNS: {Critical, "Programs on %s do not reach berth's DNS",
		"Run `berth host doctor` on that host: it names the cause and the repair."},
	KindDNSOverTLS: {Warning, "berth on %s bypasses DNS over TLS",
		"Run `berth host uninstall` on that host, then `berth host install`, which keeps queries encrypted."},
	KindStaleReplica: {Warning, "%s answers from a stale copy of the catalog",
		"Run `berth health` on that host, and check that it reaches the servers' port " +
			"(ports.server)."},
	KindHistorySetAside: {Critical, "%s has set aside writes that the other servers lack",
		"An old copy of a data directory was probably put back. Get what is missing as \"Servers have diverged\" in " +
			"docs/operations.md describes, then remove that directory."},
	KindDiskFull: {Warning, "The disk of %s is nearly full",
		"Free some space. A server with a full disk takes no writes."},
	KindOverload: {Warning, "%s refuses or delays work at a limit",
		"Stop what uses up the limit, or do what the reason says and restart berth on that host. " +
			"The problem closes after a minute without overload."},
	KindBackupFailed: {Warning, "The scheduled backup on %s failed",
		"Make backup.directory writable for berth, with enough space. " +
			"The backup is tried again every minute."},
	KindReloadFailed: {Warning, "The configuration of %s was not reloaded",
		"Correct what the reason names, or what `berth validate /etc/berth` finds on that host, and reload."},
	KindNotificationFailed: {Warning, "%s cannot deliver notifications",
		"Check the receiver, and the notify options on that host. Delivery is tried again."},
}

// Thresholds of a disk that is nearly full. A percentage alone would warn of large disks that
// have plenty left, and an amount alone of small ones that are empty.
const (
	lowDiskPercent = 5
	lowDiskBytes   = 5 << 30
	minDiskBytes   = 128 << 20 // two segments of raft's log
)

// AddDisk adds a problem if the file system of dir is nearly full.
func (r *Report) AddDisk(node, dir string, free, total uint64) {
	low := min(max(total/100*lowDiskPercent, minDiskBytes), lowDiskBytes, total/2)
	if free < low {
		r.AddHost(node, KindDiskFull, fmt.Errorf("less than %d MiB are free in %s", low>>20, dir))
	}
}
