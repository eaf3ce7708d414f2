package problems

import (
	"strings"

	"berth/internal/choice"
	"berth/internal/text/plain"
)

// nextStep says what to run, and where, for the first of a service's instances whose own checks do not pass.
func (c *catalog) nextStep(failures []failure) (step string) {
	f := failures[0]
	in := c.troubled[newCause(inInstance, f.node, f.check.ServiceID)]
	container, there := in.Service.ContainerName(), " on "+f.node+"."
	instances := "`berth instances " + plain.Operand(in.of.Name) + "`"
	switch {
	case container == "":
		return "Repair " + excerpt(in.Service.ID) + ", or its check" + there + " " + instances + " has the addresses."
	case !choice.IsContainerState(f.check):
		step = "Read " + logsCommand(container) + there + " If the program is fine, correct the labels of its check."
	case f.check.Output == "paused": // the registrator's words, which agents of all releases use
		step = "Run `docker unpause " + plain.Operand(container) + "`" + there
	case strings.HasPrefix(f.check.Output, "the container is in no network"):
		step = "Run `docker network connect NETWORK " + plain.Operand(container) + "`" + there
	default:
		step = "Read " + logsCommand(container) + there
	}
	if len(failures) > 1 {
		step += " " + instances + " lists the others."
	}
	return step
}
