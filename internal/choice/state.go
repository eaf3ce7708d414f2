package choice

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/internal/proxied"
)

// State says how an instance is doing, whatever the other instances of its service do.
type State string

// The values of State, as the API has them.
const (
	Up       State = "healthy"
	Drained  State = "drained"
	Starting State = "starting"
	Stopping State = "stopping"
	Exited   State = "exited" // if that was a crash, its host reports it
	Failing  State = "failing"
	Lost     State = "host-failed"
)

// TextLost says why an instance of a failed host is not healthy.
const TextLost = "its host does not answer"

// IsMaintenance reports whether a check is an operator's drain of an instance or of a host. Those have the status "maintenance".
func IsMaintenance(c *berth.Check) bool {
	return c.CheckID == berth.NodeMaintenanceCheckID || strings.HasPrefix(c.CheckID, berth.ServiceMaintenancePrefix)
}

// IsDrain reports whether a check takes instances out on purpose: for maintenance, or because their host leaves.
func IsDrain(c *berth.Check) bool { return c.Type == berth.CheckMaintenance || IsMaintenance(c) }

// IsContainerState reports whether a check has the state of its instance's container.
func IsContainerState(c *berth.Check) bool {
	return strings.HasPrefix(c.CheckID, berth.DockerCheckPrefix) && !proxied.ChecksProxy(c)
}

// excludes reports whether a check with this status keeps its instance from being healthy.
func (r Rules) excludes(status string) bool {
	return status == berth.StatusCritical || r.OnlyPassing && status == berth.StatusWarning
}

// State returns the state of an instance, and the Cause among its checks.
func (r Rules) State(e *berth.HealthEntry) (State, *berth.Check) {
	cause := Cause(e.Checks)
	passes := cause == nil || !r.excludes(cause.Status)
	switch {
	case passes && r.Failed.Has(e.Node.Name):
		return Lost, nil
	case passes:
		return Up, cause
	case IsDrain(cause):
		return Drained, cause
	case cause.CheckID == berth.NodeHealthCheckID:
		return Lost, cause
	case cause.ServiceID == "" || e.Service.Meta[berth.MetaSource] != berth.SourceDocker:
		return Failing, cause
	}
	return containerState(cause), cause
}

// containerState reads the registrator's words, which agents of all releases use.
func containerState(c *berth.Check) State {
	switch {
	case hasNotRun(c):
		return Starting
	case !strings.HasPrefix(c.CheckID, berth.DockerCheckPrefix):
		return Failing
	case c.Output == "starting":
		return Starting
	case strings.HasPrefix(c.Output, berth.OutputStopping), c.Output == "exited": // the exit code is not known yet
		return Stopping
	case strings.HasPrefix(c.Output, "exited"), c.Output == "restarting":
		return Exited
	}
	return Failing
}

func hasNotRun(c *berth.Check) bool {
	return c.Output == "" && c.Type != berth.CheckTTL && !strings.HasPrefix(c.CheckID, berth.DockerCheckPrefix)
}

// Cause returns the check that says most about why checks do not pass, or nil if all pass.
func Cause(checks []*berth.Check) (cause *berth.Check) {
	worst := berth.WorstStatus(checks)
	if worst == berth.StatusPassing {
		return nil
	}
	for _, c := range checks {
		if c.Status == worst && (cause == nil || depth(c) < depth(cause)) {
			cause = c
		}
	}
	return cause
}

// depth orders checks from cause to symptom. When an agent is silent or a container ends, the other checks only follow.
func depth(c *berth.Check) int {
	return slices.Index([]bool{
		IsDrain(c),
		c.CheckID == berth.NodeHealthCheckID,
		c.ServiceID == "",
		IsContainerState(c),
		strings.HasPrefix(c.CheckID, berth.DockerCheckPrefix), // the state of a proxy's container
		c.Type != berth.CheckAlias && !hasNotRun(c),
		true,
	}, true)
}

// Describe says in one line why a check does not pass.
func Describe(c *berth.Check) string {
	output, _, _ := strings.Cut(strings.TrimSpace(cmp.Or(c.Output, c.Notes, "no result yet")), "\n")
	return fmt.Sprintf("check %q is %s: %.400s", c.Name, c.Status, output)
}
