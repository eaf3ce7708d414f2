package agent

import (
	"strings"

	"berth"
	"berth/agent/check"
	"berth/internal/dockerapi"
)

// noteResult follows whether the instance has worked, and has failed in no other way than by
// timeouts since. Results below a threshold count too.
func (c *localCheck) noteResult(r check.Result) {
	c.worked = r.Status != berth.StatusCritical || c.worked && r.TimedOut
}

// output is that of r, marked as berth.Check.TimedOut expects if the instance has only gone silent.
func (c *localCheck) output(r check.Result) string {
	if r.TimedOut && c.worked {
		return berth.OutputTimedOut + r.Output
	}
	return r.Output
}

// reportPassive takes the result that the source of a passive check reports.
func (c *localCheck) reportPassive(status, output string) {
	r := check.Result{Status: status, Output: output}
	r.TimedOut = status == berth.StatusCritical && c.def.Type == berth.CheckDocker &&
		strings.HasPrefix(output, "unhealthy: "+dockerapi.HealthTimeout)
	c.noteResult(r)
	c.setResult(status, c.output(r))
}

// keptOutput is what discard_check_output leaves of an output: the marks, which package choice needs.
func keptOutput(output string) string {
	if output == berth.OutputStopping || output == "starting" || output == outputNone {
		return output
	}
	if strings.HasPrefix(output, berth.OutputTimedOut) {
		return berth.OutputTimedOut
	}
	return ""
}
